namespace PresenceTracker;

/// <summary>A presence with its meta deserialized as <typeparamref name="TMeta"/>.</summary>
/// <param name="Untyped">The underlying presence.</param>
/// <param name="Meta">
/// The meta, deserialized with the System.Text.Json web defaults. If the type has no settable properties, its public fields are set.
/// </param>
public readonly record struct Presence<TMeta>(Presence Untyped, TMeta Meta)
{
    public string Topic => Untyped.Topic;

    public string Key => Untyped.Key;

    public string Ref => Untyped.Ref;
}
