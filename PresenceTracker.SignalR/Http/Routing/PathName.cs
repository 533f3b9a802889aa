namespace PresenceTracker.SignalR.Http.Routing;

/// <summary>A topic or a key from the path, decoded. <see cref="PathNamesPolicy"/> puts it into the route values percent-encoded.</summary>
internal readonly record struct PathName(string Value)
{
    /// <summary>Called by ASP.NET Core for a handler's parameter of this type.</summary>
    public static bool TryParse(string? encoded, out PathName result)
    {
        var text = RawPath.Decode(encoded ?? "");
        result = new PathName(text ?? "");
        return text is not null;
    }

    public override string ToString() => Value;
}
