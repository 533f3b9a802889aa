namespace PresenceTracker.SignalR.Socket;

/// <summary>The frame format: a Phoenix serializer version, selected by the <c>vsn</c> query parameter.</summary>
internal enum SocketVersion
{
    /// <summary><c>{"topic","event","payload","ref"}</c></summary>
    V1,

    /// <summary><c>[join_ref, ref, topic, event, payload]</c></summary>
    V2,
}

internal static class SocketVersions
{
    public static Refusal Unsupported { get; } = Refusal.Invalid("The query parameter vsn must be 1.0.0 or 2.0.0.");

    /// <returns>Null if the version is not supported.</returns>
    public static SocketVersion? Of(string? vsn) =>
        vsn switch
        {
            null or "" => SocketVersion.V1,
            _ when vsn.StartsWith("1.0.", StringComparison.Ordinal) => SocketVersion.V1,
            _ when vsn.StartsWith("2.0.", StringComparison.Ordinal) => SocketVersion.V2,
            _ => null,
        };
}
