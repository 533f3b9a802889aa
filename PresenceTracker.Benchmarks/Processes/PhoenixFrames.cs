using System.Globalization;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>The frames that an <see cref="EdgeClient"/> sends.</summary>
internal static class PhoenixFrames
{
    public const string Heartbeat = """[null,"0","phoenix","heartbeat",{}]""";

    /// <summary>The default of phoenix.js.</summary>
    public static TimeSpan HeartbeatInterval { get; } = TimeSpan.FromSeconds(30);

    public static string Join(int id, string topic, string key, string meta) =>
        string.Create(CultureInfo.InvariantCulture, $$"""["1","{{id}}","{{topic}}","phx_join",{ "key":"{{key}}","meta":{{meta}} }]""");

    public static string Update(int id, string topic, string meta) =>
        string.Create(CultureInfo.InvariantCulture, $$"""["1","{{id}}","{{topic}}","presence_update",{ "meta":{{meta}} }]""");
}
