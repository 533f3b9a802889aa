using Akka.Dispatch;
using Akka.Remote;

namespace PresenceTracker.Tests.Timeouts;

/// <summary>Moves the parts of Akka.NET that do not use its scheduler to the <see cref="VirtualTime"/> of the running test.</summary>
internal static class VirtualAkka
{
    // Akka.Remote measures its retry gate on the wall clock, so the gate is off. The healing tests allow for it.
    public static readonly string Hocon = $"""
        akka.loglevel = OFF
        akka.stdout-loglevel = OFF
        akka.actor.default-dispatcher.executor = "{NameOf<Threads>()}"
        akka.actor.internal-dispatcher.executor = "{NameOf<Threads>()}"
        akka.remote.default-remote-dispatcher.executor = "{NameOf<Threads>()}"
        akka.remote.backoff-remote-dispatcher.executor = "{NameOf<Threads>()}"
        presence.dispatcher.executor = "{NameOf<Threads>()}"
        akka.remote.transport-failure-detector.implementation-class = "{NameOf<VirtualFailureDetector>()}"
        akka.remote.retry-gate-closed-for = 0 ms

        """;

    /// <summary>Static, because Akka.NET creates the classes below by their names.</summary>
    public static VirtualTime Time { get; set; } = null!;

    private static string NameOf<T>() => $"{typeof(T).FullName}, {typeof(T).Assembly.GetName().Name}";

    public sealed class Threads(Config config, IDispatcherPrerequisites prerequisites) : ExecutorServiceConfigurator(config, prerequisites)
    {
        private readonly VirtualTime _time = Time;

        public override ExecutorService Produce(string id) => new Executor(id, _time);
    }

    /// <summary>Akka.Remote's <see cref="DeadlineFailureDetector"/>, with the same settings.</summary>
    public sealed class VirtualFailureDetector : FailureDetector
    {
        private readonly VirtualTime _time = Time;
        private readonly TimeSpan _deadline;
        private long? _heardAt;

        public VirtualFailureDetector(Config config, Akka.Event.EventStream _) =>
            _deadline = config.GetTimeSpan("acceptable-heartbeat-pause") + config.GetTimeSpan("heartbeat-interval");

        public override bool IsAvailable => _heardAt is not { } at || _time.GetElapsedTime(at) < _deadline;

        public override bool IsMonitoring => _heardAt is not null;

        public override void HeartBeat() => _heardAt = _time.GetTimestamp();
    }

    private sealed class Executor(string id, VirtualTime time) : ExecutorService(id)
    {
        public override void Execute(IRunnable run) => time.Execute(run);

        public override void Shutdown() { }
    }
}
