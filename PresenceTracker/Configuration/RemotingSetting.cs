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
/// <param name="Key">The full key.</param>
/// <param name="Value">The value in the actor systems that we create.</param>
/// <param name="IsSatisfied">Whether the value in a given configuration is acceptable.</param>
/// <param name="Consequence">The effect of an unacceptable value, for the log.</param>
internal sealed record RemotingSetting(
    SettingScope Scope,
    string Key,
    string Value,
    Func<Config, string, bool> IsSatisfied,
    string Consequence
)
{
    private const string Remote = "akka.remote";
    private const string FrameSize = $"{Remote}.dot-netty.tcp.maximum-frame-size";
    private const string Serializers = "akka.actor.serializers";

    /// <summary>
    /// The Akka.NET settings that the tracker changes from their defaults. With these values, a node reconnects at most 3.2 s after a
    /// total network outage ends: 2 s for the lost connection attempt to time out, 0.2 s while Akka.Remote blocks (gates) the
    /// address, and up to 1 s until the next handshake. An established connection whose packets are dropped is closed 4 to 5 s after it
    /// last received data.
    /// </summary>
    public static readonly ImmutableArray<RemotingSetting> All =
    [
        Exactly(
            SettingScope.Ours,
            $"{Serializers}.json",
            HoconTypeNames.RefusingSerializer,
            "any peer that reaches the port can make this process instantiate any type; the tracker does not need this serializer"
        ),
        Exactly(
            SettingScope.Ours,
            $"{Serializers}.proto",
            HoconTypeNames.RefusingSerializer,
            "any peer that reaches the port can make this process instantiate any type with a parameterless constructor"
        ),
        Exactly(
            SettingScope.Ours,
            $"{Serializers}.daemon-create",
            HoconTypeNames.RefusingSerializer,
            "any peer that reaches the port can start actors in this process"
        ),
        AtMost(
            SettingScope.Every,
            $"{Remote}.retry-gate-closed-for",
            TimeSpan.FromMilliseconds(200),
            "after a refused connection, messages to that node are dropped for this long, which delays recovery from a network partition"
        ),
        AtMost(
            SettingScope.TrackerOnly,
            $"{Remote}.dot-netty.tcp.connection-timeout",
            TimeSpan.FromSeconds(2),
            "an unanswered connection attempt blocks the next one for this long, which delays recovery from a network partition"
        ),
        AtMost(
            SettingScope.TrackerOnly,
            $"{Remote}.handshake-timeout",
            TimeSpan.FromSeconds(2),
            "with a transport other than dot-netty.tcp, a lost handshake blocks the next connection attempt for this long"
        ),
        AtLeast(
            SettingScope.Every,
            $"{Remote}.quarantine-after-silence",
            TimeSpan.FromDays(3650),
            "a node that is silent for this long is quarantined until one of the two processes restarts"
        ),
        AtMost(
            SettingScope.TrackerOnly,
            $"{Remote}.transport-failure-detector.heartbeat-interval",
            TimeSpan.FromSeconds(1),
            "a connection that silently drops packets is detected later"
        ),
        AtMost(
            SettingScope.TrackerOnly,
            $"{Remote}.transport-failure-detector.acceptable-heartbeat-pause",
            TimeSpan.FromSeconds(3),
            "a connection that silently drops packets stays open for this long, and outgoing data is buffered in memory"
        ),
        AtLeastBytes(
            SettingScope.TrackerOnly,
            FrameSize,
            80_000,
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

    /// <summary>
    /// Whether the tracker recommends this setting for an application's own actor system. The frame size is recommended as a minimum,
    /// because smaller frames lose messages. Its scope is not <c>Every</c>, because setting that value would lower Akka's default.
    /// </summary>
    public bool IsRecommended => Scope == SettingScope.Every || Key == FrameSize;

    public SettingDifference? DifferenceIn(Config config) =>
        IsSatisfied(config, Key) ? null : new SettingDifference(Key, config.GetString(Key) ?? "not set", Value, Consequence);

    private static RemotingSetting Exactly(SettingScope scope, string key, string value, string consequence) =>
        new(scope, key, value, (config, path) => config.GetString(path) == value, consequence);

    private static RemotingSetting AtMost(SettingScope scope, string key, TimeSpan value, string consequence) =>
        new(scope, key, Hocon(value), (config, path) => config.GetTimeSpan(path, TimeSpan.MaxValue) <= value, consequence);

    private static RemotingSetting AtLeast(SettingScope scope, string key, TimeSpan value, string consequence) =>
        new(
            scope,
            key,
            Hocon(value),
            (config, path) => config.GetTimeSpan(path, TimeSpan.Zero) is var time && (time >= value || time == Timeout.InfiniteTimeSpan),
            consequence
        );

    private static RemotingSetting AtLeastBytes(SettingScope scope, string key, long value, string consequence) =>
        new(scope, key, $"{value}b", (config, path) => (config.GetByteSize(path) ?? 0) >= value, consequence);

    private static string Hocon(TimeSpan time) => time.TotalDays >= 1 ? $"{time.TotalDays}d" : $"{time.TotalMilliseconds}ms";
}

/// <summary>An Akka.NET setting in your actor system that differs from the value recommended for the tracker.</summary>
/// <param name="Key">The full key.</param>
/// <param name="Value">The current value.</param>
/// <param name="Recommended">The value used in actor systems that PresenceTracker creates.</param>
/// <param name="Consequence">The effect of keeping the current value.</param>
public sealed record SettingDifference(string Key, string Value, string Recommended, string Consequence)
{
    public override string ToString() => $"{Key} is {Value} instead of {Recommended}: {Consequence}";
}
