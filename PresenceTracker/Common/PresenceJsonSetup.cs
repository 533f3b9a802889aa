using System.Text.Json;
using Akka.Actor.Setup;

namespace PresenceTracker;

/// <summary>
/// Sets the JSON options for metas and message payloads in an actor system that you create. Add it to the system's
/// <see cref="ActorSystemSetup"/>.
/// </summary>
public sealed class PresenceJsonSetup : Setup
{
    /// <param name="options">They are copied. Types that their source-generated context does not list use reflection.</param>
    public PresenceJsonSetup(JsonSerializerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);

        // Indentation would count toward the size limits, and be sent to every node and client.
        Options = ApplicationJson.Create(new JsonSerializerOptions(options) { WriteIndented = false });
    }

    internal JsonSerializerOptions Options { get; }

    /// <returns>Null if the system uses the default options.</returns>
    internal static PresenceJsonSetup? Of(ActorSystem system) =>
        system.Settings.Setup.Get<PresenceJsonSetup>() is { HasValue: true } setup ? setup.Value : null;

    /// <summary>Applies the options to every presence that the diffs add to their topics.</summary>
    internal void ApplyTo(ImmutableArray<TopicDiff> diffs)
    {
        foreach (var diff in diffs)
        {
            ApplyTo(diff.Events);
            // These replaced equal presences without an event, as after a shard restart.
            foreach (var presence in diff.Exchanged)
                ApplyTo(presence);
        }
    }

    internal void ApplyTo(ImmutableArray<PresenceEvent> events)
    {
        foreach (var change in events)
        {
            ApplyTo(change.Presence);
            if (change.Previous is { } previous)
                ApplyTo(previous);
        }
    }

    private void ApplyTo(Presence presence)
    {
        // The tracker's own metas have the same format on every node, whatever the application's options are.
        if (presence.Topic is not (ReservedTopics.Bans or ReservedTopics.Handlers))
            presence.UseJsonOptions(Options);
    }
}
