using Akka.Configuration;

namespace PresenceTracker.Configuration;

/// <summary>
/// The actor systems that benefit from a setting. A setting that drops connections sooner causes a quarantine in a system that has system
/// messages, such as those of death watch, on the connection.
/// </summary>
internal enum SettingScope
{
    /// <summary>
    /// Any actor system, including an application's. Tested with death watch across a 12 s pause (decision 14 in
    /// docs/internals/decisions.md).
    /// </summary>
    Every,

    /// <summary>Actor systems that we create, which carry no messages of the application's actors.</summary>
    Ours,

    /// <summary>Actor systems that we create and that do not use Akka.Cluster.</summary>
    TrackerOnly,
}

/// <summary>An Akka.NET setting for which the tracker prefers a non-default value.</summary>
/// <param name="Value">The value in the actor systems that we create.</param>
/// <param name="IsSatisfied">
/// Whether the key's value in an application's own actor system is acceptable. Null if the tracker recommends nothing there.
/// </param>
/// <param name="Consequence">The effect of an unacceptable value, for the log.</param>
internal sealed record RemotingSetting(
    SettingScope Scope,
    string Key,
    string Value,
    Func<Config, string, bool>? IsSatisfied = null,
    string Consequence = ""
)
{
    private const string Remote = "akka.remote";
    private const string Serializers = "akka.actor.serializers";

    /// <summary>
    /// The Akka.NET settings that the tracker changes from their defaults. With these values, a node reconnects at most 3.2 s after a
    /// total network outage ends: 2 s for the lost connection attempt to time out, 0.2 s while Akka.Remote blocks (gates) the
    /// address, and up to 1 s until the next handshake. An established connection whose packets are dropped is closed 4 to 5 s after it
    /// last received data.
    /// </summary>
    public static readonly ImmutableArray<RemotingSetting> All =
    [
        new(SettingScope.Ours, "akka.actor.provider", "remote"),
        new(SettingScope.Ours, "akka.scheduler.implementation", HoconTypeNames.Scheduler),
        new(SettingScope.Ours, "akka.loglevel", "INFO"),
        new(SettingScope.Ours, $"{Remote}.log-remote-lifecycle-events", "off"),
        // A lost node is contacted about every second for an hour, and each attempt produces a dead letter.
        new(SettingScope.Ours, "akka.log-dead-letters", "off"),
        new(SettingScope.Ours, "akka.log-dead-letters-during-shutdown", "off"),
        new(SettingScope.Ours, $"{Remote}.default-remote-dispatcher.fork-join-executor.parallelism-min", "2"),
        new(SettingScope.Ours, $"{Remote}.default-remote-dispatcher.fork-join-executor.parallelism-factor", "1.0"),
        new(SettingScope.Ours, $"{Remote}.default-remote-dispatcher.fork-join-executor.parallelism-max", "4"),
        // With these serializers, any peer that reaches the port could instantiate any type, or start actors in this process.
        new(SettingScope.Ours, $"{Serializers}.json", HoconTypeNames.RefusingSerializer),
        new(SettingScope.Ours, $"{Serializers}.proto", HoconTypeNames.RefusingSerializer),
        new(SettingScope.Ours, $"{Serializers}.daemon-create", HoconTypeNames.RefusingSerializer),
        // The tracker needs no actor selections, Identify or system messages, but Akka.Cluster does. Two of their serializers (ids 16 and
        // 22) deserialize exceptions, and instantiate any type with a serialization constructor that a peer names. Deeply nested
        // selections overflow the receiver's stack.
        new(SettingScope.TrackerOnly, $"{Serializers}.akka-containers", HoconTypeNames.RefusingSerializer),
        new(SettingScope.TrackerOnly, $"{Serializers}.akka-misc", HoconTypeNames.RefusingSerializer),
        new(SettingScope.TrackerOnly, $"{Serializers}.akka-system-msg", HoconTypeNames.RefusingSerializer),
        new(SettingScope.TrackerOnly, $"{Remote}.untrusted-mode", "on"),
        // An unanswered connection attempt, or a lost handshake on a transport other than TCP, blocks the next attempt for this long.
        new(SettingScope.TrackerOnly, $"{Remote}.dot-netty.tcp.connection-timeout", "2000ms"),
        new(SettingScope.TrackerOnly, $"{Remote}.handshake-timeout", "2000ms"),
        // A connection that silently drops packets stays open for this long, and buffers its outgoing data in memory.
        new(SettingScope.TrackerOnly, $"{Remote}.transport-failure-detector.heartbeat-interval", "1000ms"),
        new(SettingScope.TrackerOnly, $"{Remote}.transport-failure-detector.acceptable-heartbeat-pause", "3000ms"),
        new(SettingScope.TrackerOnly, $"{Remote}.transport-failure-detector.implementation-class", HoconTypeNames.FailureDetector),
        new(
            SettingScope.Every,
            $"{Remote}.retry-gate-closed-for",
            "200ms",
            (config, path) => config.GetTimeSpan(path, TimeSpan.MaxValue) <= TimeSpan.FromMilliseconds(200),
            "after a refused connection, messages to that node are dropped for this long, which delays recovery from a network partition"
        ),
        new(
            SettingScope.Every,
            $"{Remote}.quarantine-after-silence",
            "3650d",
            (config, path) =>
                config.GetTimeSpan(path, TimeSpan.Zero) is var time && (time.Days >= 3650 || time == Timeout.InfiniteTimeSpan),
            "a node that is silent for this long is quarantined until one of the two processes restarts"
        ),
        // Other systems need this size only as a minimum. Setting it there would lower Akka's default.
        new(
            SettingScope.TrackerOnly,
            $"{Remote}.dot-netty.tcp.maximum-frame-size",
            "80000b",
            (config, path) => config.GetByteSize(path) >= 80_000,
            "messages of up to 64 KiB plus their addresses do not fit in a frame and are dropped"
        ),
        // .NET's ReuseAddress option lets several processes share a port, on Unix too. A restarted node can rebind its port without it.
        new(
            SettingScope.Every,
            $"{Remote}.dot-netty.tcp.tcp-reuse-addr",
            "off",
            (config, path) => config.GetString(path) is var shared && (shared == "off" || (OperatingSystem.IsWindows() && shared != "on")),
            "two processes can listen on one port, and each then receives some of the other's connections"
        ),
        new(
            SettingScope.Every,
            $"{Remote}.default-remote-dispatcher.executor",
            "fork-join-executor",
            (config, path) => config.GetString(path) is "fork-join-executor" or HoconTypeNames.Executor,
            "remoting shares the thread pool with application code, so thread pool starvation stops heartbeats"
        ),
    ];

    public SettingDifference? DifferenceIn(Config config) =>
        IsSatisfied is null || IsSatisfied(config, Key) ? null : new(Key, config.GetString(Key) ?? "not set", Value, Consequence);
}

/// <summary>An Akka.NET setting in your actor system that differs from the value recommended for the tracker.</summary>
/// <param name="Key">The full key.</param>
/// <param name="Value">The current value.</param>
/// <param name="Recommended">The value used in actor systems that PresenceTracker creates.</param>
/// <param name="Consequence">The effect of keeping the current value.</param>
internal sealed record SettingDifference(string Key, string Value, string Recommended, string Consequence)
{
    public override string ToString() => $"{Key} is {Value} instead of {Recommended}: {Consequence}";
}
