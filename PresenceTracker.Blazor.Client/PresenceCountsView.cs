using Microsoft.AspNetCore.Components;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker;

/// <summary>
/// Shows the number of users in several topics. The template receives the counts by topic. A topic is absent until its count has arrived,
/// and while the user may not list it.
/// </summary>
/// <inheritdoc cref="PresenceViewBase{TResult}" path="/remarks"/>
public sealed class PresenceCountsView : PresenceViewBase<IReadOnlyDictionary<string, RoomCount>>
{
    /// <summary>The topics to count. Null selects none.</summary>
    [Parameter]
    [EditorRequired]
    public IEnumerable<string>? Topics { get; set; }

    private protected override HubView ApplyParameters(PresenceHubClient client, HubView? current)
    {
        if (current is not HubCountsView view)
            return client.WatchCounts(Topics ?? []);

        view.SetTopics(Topics ?? []);
        return view;
    }

    private protected override IReadOnlyDictionary<string, RoomCount> ResultOf(HubView view) => ((HubCountsView)view).Counts;
}
