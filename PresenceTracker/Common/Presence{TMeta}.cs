namespace PresenceTracker;

/// <summary>A presence with its meta deserialized as <typeparamref name="TMeta"/>.</summary>
/// <param name="Untyped">The underlying presence.</param>
/// <param name="Meta">The meta, deserialized with the tracker's JSON options.</param>
public readonly record struct Presence<TMeta>(Presence Untyped, TMeta Meta)
{
    public string Topic => Untyped.Topic;

    public string Key => Untyped.Key;

    public string Ref => Untyped.Ref;
}
