namespace PresenceTracker.Views;

/// <summary>
/// Finds the viewers (subscribers to a part of a topic) that a topic's change affects, and computes their changes. Not thread-safe.
/// </summary>
internal interface IViewerIndex
{
    /// <summary>
    /// Adds the viewers if they are new, and computes their whole views for a state and their current hidden keys, such as blocked users.
    /// </summary>
    /// <param name="before">The state that the viewers show, unless they are new or already show a newer one.</param>
    ValueTask RefreshAsync(Viewer[] viewers, TopicView before, TopicView after, ViewDeliveries deliveries);

    /// <summary>Moves all viewers to the next state, except those that show a newer one (<see cref="Viewer.StateAhead"/>).</summary>
    ValueTask AdvanceAsync(TopicView before, TopicView after, ViewDeliveries deliveries);

    /// <summary>Does nothing if the viewer is not in the index.</summary>
    void Remove(Viewer viewer);
}
