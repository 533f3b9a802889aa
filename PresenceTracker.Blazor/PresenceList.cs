using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using Microsoft.AspNetCore.Components.Web;
using PresenceTracker.Blazor.Client;
using PresenceTracker.Errors;
using PresenceTracker.Protocol.Presences;
using PresenceTracker.SignalR.Errors;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Sessions;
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
public sealed class PresenceList : ComponentBase, IAsyncDisposable
{
    // The default list shows at most this many keys. To show more, the application supplies ChildContent.
    private const int DisplayedKeysMax = 100;

    // Cached, because all pages on a server show the same list, and sorting a large one takes milliseconds.
    private static readonly ConditionalWeakTable<TopicView, string[]> DisplayedKeys = [];

    private static readonly TimeSpan RenderIntervalMin = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan RenderIntervalMax = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RenderIntervalPerKey = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan RetryDelayMin = TimeSpan.FromSeconds(1);

    private CancellationTokenSource? _end;
    private HiddenKeysSource? _hiddenKeys;
    private (string Topic, string? Key)? _watched;
    private string? _listRefusal;

    // Null while the user may not see the topic.
    private TopicView? _room;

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

    /// <summary>The template that renders the users in the topic. Default: a list of the first 100 keys.</summary>
    [Parameter]
    public RenderFragment<TopicView>? ChildContent { get; set; }

    // Set if a PresenceView renders this component, which is then allowed in every render mode.
    [CascadingParameter]
    private CircuitViewSource? EnclosingPresenceView { get; set; }

    [Inject]
    private Tracker Tracker { get; set; } = null!;

    [Inject]
    private TopicFeeds Feeds { get; set; } = null!;

    [Inject]
    private CircuitPresence Circuit { get; set; } = null!;

    private ComponentPresence Presence => field ??= new(Circuit, () => InvokeAsync(ShowRemovalChangeAsync));

    public async ValueTask DisposeAsync()
    {
        StopLiveUpdates();
        _watched = null;
        await Presence.MoveToAsync(topic: null);
    }

    protected override async Task OnParametersSetAsync()
    {
        CheckParameters();
        var watched = (
            Topic,
            WatchOnly ? null
            : string.IsNullOrEmpty(Key) ? await Circuit.GetKeyAsync()
            : Key
        );
        if (_watched != watched)
            await WatchAsync(watched);
        else if (_room is not null)
            _room = ListVisible(Topic);

        // The parameters changed or the component was disposed during the await.
        if (_watched != watched)
            return;

        if (WatchOnly)
            await Presence.MoveToAsync(topic: null);
        else if (RendererInfo.IsInteractive)
            await Presence.MoveToAsync(Topic, Key, Meta is null ? null : Tracker.CreateMeta(Meta));
        else
            await Circuit.ExpectJoinAsync(Topic, Key);
    }

    protected override void BuildRenderTree(RenderTreeBuilder builder)
    {
        builder.AddContent(0, ComponentErrors.Alert(Presence.RemovalReason ?? _listRefusal));
        if (_room is not null && ChildContent is not null)
        {
            builder.AddContent(4, ChildContent, _room);
        }
        else if (_room is not null)
        {
            BuildDefaultList(builder, _room);
        }
    }

    private async Task WatchAsync((string Topic, string? Key) watched)
    {
        StopLiveUpdates();
        (_watched, _room, _listRefusal) = (watched, null, null);
        var end = (_end = new CancellationTokenSource()).Token;
        var refusal = await SubscribeAsync(watched.Topic, watched.Key, end, revoked => InvokeAsync(() =>
            {
                if (end.IsCancellationRequested)
                    return;

                StopLiveUpdates();
                (_room, _listRefusal) = (null, Circuit.TextOf(revoked, watched.Topic, watched.Key));
                RetryIfTemporary(revoked, watched);
                StateHasChanged();
            }));
        if (end.IsCancellationRequested)
            return;

        _listRefusal = refusal?.Message;
        if (refusal is not null)
        {
            RetryIfTemporary(refusal, watched);
            return;
        }

        _room = ListVisible(watched.Topic);
        if (RendererInfo.IsInteractive)
            Circuit.Background.Observe(nameof(PresenceList), ShowLiveUpdatesAsync(watched.Topic, end));
    }

    /// <summary>Asks the page's session for the right to show the topic, until <paramref name="end"/> is canceled.</summary>
    /// <returns>Null if it is granted.</returns>
    private async Task<Refusal?> SubscribeAsync(string topic, string? key, CancellationToken end, Func<Refusal, Task> revoke)
    {
        var (page, userId) = (Circuit.Client, Circuit.Client.Caller.UserId);
        await page.ReadUserAsync();
        var (session, slot) = (page.GetOrStartSession(), new SlotId(SlotKind.Reader, $"{Guid.NewGuid():n}"));
        var spec = new SubscriptionSpec(topic)
        {
            Key = key,
            List = new FeedSource(),
            ReportEnded = revoke,
        };
        var subscribing = session.CallAsync(slot, page.NewSubscribeCall(spec, userId));
        end.Register(() => session.Driver.Apply(new SessionInput.Called(slot, new UnsubscribeCall())));
        try
        {
            await subscribing;
            _hiddenKeys = end.IsCancellationRequested ? _hiddenKeys : session.HiddenKeys;
            return null;
        }
        catch (PresenceException rejected)
        {
            return Refusal.Of(rejected);
        }
    }

    private TopicView ListVisible(string topic) => _hiddenKeys!.Current.Filter(Tracker.List(topic));

    private void RetryIfTemporary(Refusal refusal, (string Topic, string? Key) watched)
    {
        if (refusal.Code == PresenceErrorCode.Unavailable && RendererInfo.IsInteractive)
            Circuit.Background.Observe(nameof(PresenceList), RetryAsync((_end ??= new CancellationTokenSource()).Token));

        async Task RetryAsync(CancellationToken end)
        {
            // Jittered, because an authorizer that fails does so for many pages at once.
            await Task.Delay(RetryDelayMin * (1 + (2 * Random.Shared.NextDouble())), CancellationToken.None);
            if (!end.IsCancellationRequested)
            {
                await WatchAsync(watched);
                StateHasChanged();
            }
        }
    }

    private static void BuildDefaultList(RenderTreeBuilder builder, TopicView room)
    {
        builder.OpenElement(5, "ul");
        builder.AddAttribute(6, "class", "presence-list");
        foreach (
            var key in DisplayedKeys.GetValue(room, static room =>
                [.. room.Keys.Order(StringComparer.OrdinalIgnoreCase).Take(DisplayedKeysMax)]
            )
        )
        {
            builder.OpenElement(7, "li");
            builder.SetKey(key);
            builder.AddContent(8, key);
            builder.CloseElement();
        }

        if (room.KeyCount > DisplayedKeysMax)
        {
            builder.OpenElement(9, "li");
            builder.AddContent(10, $"and {room.KeyCount - DisplayedKeysMax} more");
            builder.CloseElement();
        }

        builder.CloseElement();
    }

    private void CheckParameters()
    {
        if (string.IsNullOrEmpty(Topic))
        {
            throw new InvalidOperationException(
                $"{nameof(PresenceList)} requires a {nameof(Topic)}, as in <{nameof(PresenceList)} {nameof(Topic)}=\"room:1\" />"
            );
        }

        if (EnclosingPresenceView is null && AssignedRenderMode is InteractiveWebAssemblyRenderMode or InteractiveAutoRenderMode)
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
            await using var subscriber = new PageSubscriber(await AcquireFeedAsync(topic, end));
            subscriber.Start();
            var hiddenKeys = _hiddenKeys!;
            var changes = hiddenKeys.MergeWith(subscriber.States.ReadAllAsync(end), hiddenKeys.Current, end);
            await ShowChangesAsync(topic, end);
            await foreach (var _ in changes)
            {
                if (await ShowChangesAsync(topic, end) is { } shown)
                    await Task.Delay(RenderIntervalOf(shown), end);
            }
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            // The component has switched to another topic, or was disposed.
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

    private async Task<TopicFeed> AcquireFeedAsync(string topic, CancellationToken end)
    {
        while (true)
        {
            try
            {
                end.ThrowIfCancellationRequested();
                return await Feeds.AcquireAsync(topic);
            }
            catch (ShardUnavailableException crashed) when (!crashed.IsForGood)
            {
                // Retry while the shard restarts. After repeated crashes it stays down, which ends this loop.
            }
        }
    }

    /// <returns>The rendered list; null if nothing has changed for this user.</returns>
    private async Task<TopicView?> ShowChangesAsync(string topic, CancellationToken end)
    {
        TopicView? shown = null;
        await InvokeAsync(() =>
        {
            if (!end.IsCancellationRequested && ListVisible(topic) is var room && !IsDisplayed(room))
            {
                shown = _room = room;
                StateHasChanged();
            }
        });
        return shown;
    }

    // Even an identical render sends the browser a message, which would reveal that a user who must appear offline to this page is active.
    private bool IsDisplayed(TopicView room) =>
        room == _room
        || (
            room.MetaCount == _room!.MetaCount
            && (room.MetaCount == 0 || (!_hiddenKeys!.Current.IsEmpty && TopicDiff.Between(_room, room).Events.IsEmpty))
        );

    private async Task ShowRemovalChangeAsync()
    {
        if (Presence.RemovalReason is null && _room is null && _watched is { } watched)
            await WatchAsync(watched);
        StateHasChanged();
    }

    private void StopLiveUpdates()
    {
        _end?.Cancel();
        _end?.Dispose();
        _end = null;
    }

    private static TimeSpan RenderIntervalOf(TopicView room) =>
        TimeSpan.FromTicks(Math.Clamp((room.KeyCount * RenderIntervalPerKey).Ticks, RenderIntervalMin.Ticks, RenderIntervalMax.Ticks));
}
