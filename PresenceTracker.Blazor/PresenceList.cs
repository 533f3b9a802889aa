using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Threading.Channels;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using PresenceTracker.Blazor.Client;
using PresenceTracker.Errors;
using PresenceTracker.Protocol.Presences;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Sessions.Core;

namespace PresenceTracker.Blazor;

/// <summary>
/// A component that shows the users in a topic, from all nodes. It also joins the topic as the page's user while it is rendered and
/// connected.
/// </summary>
/// <remarks>
/// An interactive component updates live, and waits up to a second between renders in a large topic. A statically rendered one shows a
/// snapshot. If the user is removed or may not see the topic, the reason is shown in an element with the class <c>presence-removed</c>.
/// </remarks>
[CacheBehavior(CacheBehavior.Throw)]
[CacheCondition(CacheVaryBy.User)]
public sealed class PresenceList : ComponentBase, IAsyncDisposable
{
    // Cached, because all pages on a server show the same list, and sorting a large one takes milliseconds.
    private static readonly ConditionalWeakTable<TopicView, DefaultList.Item[]> DisplayedKeys = [];
    private static readonly ConditionalWeakTable<TopicView, DefaultList.Item[]> DisplayedNames = [];

    private static readonly TimeSpan RetryDelayMin = TimeSpan.FromSeconds(1);

    private CancellationTokenSource _end = new(); // Ends the current subscription and its live updates.
    private HiddenKeysSource? _hiddenKeys; // The users who must appear offline to this page.
    private (string Topic, string? Key)? _watched; // What WatchAsync was last called for. Null after disposal.
    private string? _listRefusal; // Why the user may not see the topic.
    private bool _hasNewUser; // Access must be requested again, even for the same key.

    // The displayed list, without the hidden users. Null until the user is allowed to see the topic.
    private TopicView? _room;

    // What the prerendered page showed. It is displayed until the first check of access has an answer.
    private (string Topic, TopicView? Room)? _prerendered;

    /// <summary>The topic, such as <c>room:1</c>.</summary>
    [Parameter]
    [EditorRequired]
    public string Topic { get; set; } = "";

    /// <summary>The key under which the user is listed. Default: the result of <see cref="CircuitPresence.GetKeyAsync"/>.</summary>
    [Parameter]
    public string? Key { get; set; }

    /// <summary>
    /// The metadata to publish with the user's presence: an object that serializes to a JSON object, or a
    /// <see cref="Protocol.Presences.Meta"/>.
    /// </summary>
    [Parameter]
    public object? Meta { get; set; }

    /// <summary>Whether to show the topic without joining it.</summary>
    [Parameter]
    public bool WatchOnly { get; set; }

    /// <summary>The template that renders the topic's users. Default: the first 100 keys or, with <c>UseUserName</c>, names.</summary>
    [Parameter]
    public RenderFragment<TopicView>? ChildContent { get; set; }

    // Set if a PresenceView renders this component, which is then allowed in every render mode.
    [CascadingParameter]
    private CircuitViewSource? EnclosingPresenceView { get; set; }

    [Inject]
    private TopicFeeds Feeds { get; set; } = null!;

    [Inject]
    private CircuitPresence Circuit { get; set; } = null!;

    [Inject]
    private PrerenderedData Prerendered { get; set; } = null!;

    // The user's own join. Its callback runs when they are removed or listed again; in the latter case, a refused list is retried.
    private ComponentPresence Presence => field ??= new(Circuit, () => InvokeAsync(() => RenderAsync(Presence.RemovalReason is null)));

    public async ValueTask DisposeAsync()
    {
        Circuit.Client.SignedIn -= OnSignedIn;
        _end.Cancel();
        _watched = null;
        await Presence.HandOverAsync();
    }

    protected override Task OnParametersSetAsync()
    {
        if (_watched is null && _prerendered is null && RendererInfo.IsInteractive)
        {
            _prerendered = (Topic, Prerendered.Take(PresenceViewSource.QueryOf(Topic)) as TopicView);
            Circuit.Client.SignedIn += OnSignedIn;
        }

        var joining = WatchAndJoinAsync();
        Circuit.Joins.Add(Topic, joining); // Makes the page wait for this join before it sends or listens in the topic.
        return joining;
    }

    protected override void BuildRenderTree(RenderTreeBuilder builder)
    {
        builder.AddContent(0, ComponentErrors.Alert(Presence.RemovalReason ?? _listRefusal));
        var room = _room ?? (_prerendered?.Topic == Topic ? _prerendered?.Room : null);
        if (room is not null && ChildContent is not null)
            builder.AddContent(1, ChildContent, room);
        else if (room is not null)
            builder.AddContent(2, DefaultList.Of(ItemsOf(room), room.KeyCount));
    }

    private void OnSignedIn() => Observe(InvokeAsync(FollowUserAsync));

    private async Task FollowUserAsync()
    {
        // Let the page react first. It may change the parameters, or remove the component.
        await Task.Yield();
        if (_watched is null || !(WatchOnly || string.IsNullOrEmpty(Key)))
            return;

        _hasNewUser = true;
        await SetParametersAsync(ParameterView.Empty);
    }

    private async Task WatchAndJoinAsync()
    {
        CheckParameters();
        // The key to authorize: null to only watch, and "" for the default key of the page.
        var key = WatchOnly ? null : Key ?? "";
        var watched = (Topic, key is "" ? await Circuit.GetKeyAsync() : key);
        if (_end.IsCancellationRequested)
            return; // The component was disposed during the await.

        if (_watched != watched || _hasNewUser)
            await WatchAsync(watched);
        else if (_room is not null)
            _room = ListVisible(Topic);
        if (_room is not null && !RendererInfo.IsInteractive)
            Prerendered.Save(this, AssignedRenderMode, PresenceViewSource.QueryOf(Topic), _room);

        // The parameters can change, or the component be disposed, during the await.
        if (_watched == watched)
            await Presence.MoveToAsync(WatchOnly ? null : Topic, Key, Meta, RendererInfo.IsInteractive);
    }

    /// <summary>Starts showing a topic. The list comes straight from the tracker, once the page's session has authorized it.</summary>
    /// <remarks>The session's subscription (slot) carries no data. It stays open so that <c>ReportEnded</c> reports lost access.</remarks>
    private async Task WatchAsync((string Topic, string? Key) watched)
    {
        var (topic, key) = (_watched = watched).Value;
        _hasNewUser = false;
        var (end, page, userId) = (ClearList(refusal: null), Circuit.Client, Circuit.Client.Caller.UserId);
        await page.ReadUserAsync();
        var (session, slot) = (page.GetOrStartSession(), new SlotId(SlotKind.Reader, $"{Guid.NewGuid():n}"));
        var spec = new SubscriptionSpec(topic)
        {
            Key = key,
            List = new FeedSource(),
            ReportEnded = reason => InvokeAsync(() => Observe(ShowRefusalAsync(reason.Code, Circuit.TextOf(reason, topic, key), end))),
        };
        var subscribing = session.CallAsync(slot, page.NewSubscribeCall(spec, userId));
        end.Register(() => session.Driver.Apply(core => core.Call(slot, new UnsubscribeCall())));
        try
        {
            await subscribing;
            if (end.IsCancellationRequested)
                return;

            _hiddenKeys = session.HiddenKeys;
            (_room, _prerendered) = (ListVisible(topic), null);
            if (RendererInfo.IsInteractive)
                Observe(ShowLiveUpdatesAsync(topic, end));
        }
        catch (PresenceException rejected)
        {
            session.OnRefused(new(rejected.Code, rejected.Message), topic, key);
            Observe(ShowRefusalAsync(rejected.Code, rejected.Message, end));
        }
    }

    /// <returns>Canceled when the list is cleared again, or the component is disposed.</returns>
    private CancellationToken ClearList(string? refusal)
    {
        _end.Cancel();
        (_end, _room, _listRefusal) = (new(), null, refusal);
        return _end.Token;
    }

    private async Task ShowRefusalAsync(PresenceErrorCode code, string text, CancellationToken end)
    {
        if (end.IsCancellationRequested)
            return;

        (end, _prerendered) = (ClearList(text), null);
        PageUpdates.Run(StateHasChanged);
        if (code != PresenceErrorCode.Unavailable || !RendererInfo.IsInteractive)
            return;

        // Jittered, because an authorizer that fails does so for many pages at once.
        await Task.Delay(RetryDelayMin * (1 + (2 * Random.Shared.NextDouble())), Feeds.Tracker.SystemClock, CancellationToken.None);
        if (!end.IsCancellationRequested)
            await RenderAsync(watchAgain: true);
    }

    private async Task RenderAsync(bool watchAgain)
    {
        if (watchAgain && _room is null && _watched is { } watched)
            await WatchAsync(watched);
        PageUpdates.Run(StateHasChanged);
    }

    private TopicView ListVisible(string topic) => _hiddenKeys!.Current.Filter(Circuit.Tracker.List(topic));

    private void Observe(Task task) => Circuit.Background.Observe(nameof(PresenceList), task);

    private DefaultList.Item[] ItemsOf(TopicView room) =>
        Circuit.Client.SetsNames
            ? DisplayedNames.GetValue(room, static room => DefaultList.ByName(FirstKeysOf(room).Select(key => (key, MetasOf(room, key)))))
            : DisplayedKeys.GetValue(room, static room => DefaultList.ByKey(FirstKeysOf(room)));

    private static IEnumerable<string> FirstKeysOf(TopicView room) =>
        room.Keys.Order(StringComparer.OrdinalIgnoreCase).Take(DefaultList.KeysMax);

    private static IEnumerable<JsonElement> MetasOf(TopicView room, string key) =>
        room.GetByKey(key).Select(presence => JsonElement.Parse(presence.Meta.Utf8.Span));

    private void CheckParameters()
    {
        if (string.IsNullOrEmpty(Topic))
            throw new InvalidOperationException("PresenceList requires a Topic, as in <PresenceList Topic=\"room:1\" />");

        if (EnclosingPresenceView is null && ServerPrerenderedData.CanRunInBrowser(AssignedRenderMode))
        {
            throw new InvalidOperationException(
                $"{nameof(PresenceList)} requires the render mode InteractiveServer. In WebAssembly and Auto, use {nameof(PresenceView)}."
            );
        }
    }

    private async Task ShowLiveUpdatesAsync(string topic, CancellationToken end)
    {
        try
        {
            // Holds only the latest state, so that the component skips those that it had no time to render.
            var states = Channel.CreateBounded<TopicView>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropOldest });
            var (feed, writer) = (await Feeds.AcquireAsync(topic), states.Writer);
            await using var subscriber = new StateSubscriber(
                feed,
                state => writer.TryWrite(state),
                () => writer.TryComplete(),
                isBatched: false
            );
            subscriber.Start();
            var hiddenKeys = _hiddenKeys!;
            var changes = hiddenKeys.MergeWith(states.Reader.ReadAllAsync(end), hiddenKeys.Current, end);
            TryShowChanges(topic, end);
            await foreach (var _ in changes)
            {
                if (TryShowChanges(topic, end))
                    await Task.Delay(RenderIntervalOf(_room!), Feeds.Tracker.SystemClock, end);
            }
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            // The component has switched to another topic, or was disposed.
        }
        catch (ShardUnavailableException crashed) when (!crashed.IsForGood && !end.IsCancellationRequested)
        {
            // Retry while the shard restarts. After repeated crashes it stays down.
            await Task.Yield();
            Observe(ShowLiveUpdatesAsync(topic, end));
        }
        catch (PresenceException)
        {
            // The tracker or the topic's shard has stopped, which is already logged. The page keeps showing the last list.
        }
        catch (Exception failure)
        {
            await DispatchExceptionAsync(failure);
        }
    }

    private bool TryShowChanges(string topic, CancellationToken end)
    {
        if (end.IsCancellationRequested || ListVisible(topic) is not { } room || IsDisplayed(room))
            return false;

        _room = room;
        PageUpdates.Run(StateHasChanged);
        return true;
    }

    // Even an identical render sends the browser a message, which would reveal that a user who must appear offline to this page is active.
    private bool IsDisplayed(TopicView room) =>
        room == _room
        || (
            room.MetaCount == _room!.MetaCount
            && (room.MetaCount == 0 || (!_hiddenKeys!.Current.IsEmpty && TopicDiff.Between(_room, room).Events.IsEmpty))
        );

    // A millisecond for each key, because the cost of a render grows with the list.
    private static TimeSpan RenderIntervalOf(TopicView room) => TimeSpan.FromMilliseconds(Math.Clamp(room.KeyCount, min: 50, max: 1000));
}
