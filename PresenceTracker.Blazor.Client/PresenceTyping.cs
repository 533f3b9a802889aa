using System.Text.Json;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using PresenceTracker.Blazor.Client;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker;

/// <summary>
/// Shows who is typing in a topic, in the Server, WebAssembly and Auto render modes. It uses the same <c>typing</c> messages as React's
/// <c>useTyping</c>. By default, the page must have joined the topic to send them.
/// </summary>
[CacheBehavior(CacheBehavior.Throw)]
[CacheCondition(CacheVaryBy.User)]
public sealed class PresenceTyping : ComponentBase, IDisposable
{
    private const string MessageName = "typing";

    private static readonly TimeSpan RepeatAfter = TimeSpan.FromSeconds(2);

    // A user who disconnects sends no "stopped" message. This time allows for one lost repetition.
    private static readonly TimeSpan ExpireAfter = TimeSpan.FromSeconds(5);

    private static readonly JsonElement Started = JsonElement.Parse("""{"isTyping":true}""");
    private static readonly JsonElement Stopped = JsonElement.Parse("""{"isTyping":false}""");

    private readonly SortedDictionary<string, ITimer> _expiryTimers = new(StringComparer.Ordinal);
    private MessageChannel? _channel;
    private long? _sentAt;

    /// <summary>The topic, such as <c>room:1</c>.</summary>
    [Parameter]
    [EditorRequired]
    public string Topic { get; set; } = "";

    /// <summary>The template. It receives this component, and is always rendered, so it can contain the input field.</summary>
    [Parameter]
    [EditorRequired]
    public RenderFragment<PresenceTyping>? ChildContent { get; set; }

    /// <summary>
    /// The keys of the users who are typing, including the page's own, in ordinal order. A key is removed five seconds after its last
    /// message. Invisible users, and keys that are hidden from the viewer, are omitted.
    /// </summary>
    public IReadOnlyList<string> Keys { get; private set; } = [];

    /// <summary>Why the last notification failed, or why the component receives none; otherwise null. It is not rendered.</summary>
    public HubException? Error => _channel?.Error;

    [Inject]
    private IServiceProvider Services { get; set; } = null!;

    private TimeProvider Time => field ??= Services.GetService<TimeProvider>() ?? PresenceHubClient.SystemClock;

    private TimeSpan SinceSent => _sentAt is { } sentAt ? Time.GetElapsedTime(sentAt) : TimeSpan.MaxValue;

    /// <summary>Call it from an event handler for each keystroke. It sends at most one message every two seconds.</summary>
    public void NotifyTyping()
    {
        if (SinceSent < RepeatAfter)
            return;

        _sentAt = Time.GetTimestamp();
        _ = _channel?.TrySendAsync(MessageName, Started);
    }

    /// <summary>Call it from an event handler to hide the user's indicator immediately, for example when they send their text.</summary>
    public void StopTyping()
    {
        if (SinceSent >= ExpireAfter)
            return;

        _sentAt = null;
        _ = _channel?.TrySendAsync(MessageName, Stopped);
    }

    /// <summary>Stops receiving. Blazor calls it when the component is removed.</summary>
    public void Dispose() => Close();

    protected override void OnParametersSet()
    {
        ComponentErrors.RequireTopic(this, Topic);
        if (!RendererInfo.IsInteractive || _channel?.Topic == Topic)
            return;

        Close();
        _channel = new MessageChannel(this, Services, Topic, InvokeAsync, StateHasChanged);
        _channel.Listen(MessageName, Receive);
    }

    protected override void BuildRenderTree(RenderTreeBuilder builder) => builder.AddContent(0, ChildContent, this);

    // A message without a payload means that the sender is typing.
    private static bool IsStop(JsonElement payload) =>
        payload.ValueKind == JsonValueKind.Object
        && payload.TryGetProperty("isTyping", out var isTyping)
        && isTyping.ValueKind == JsonValueKind.False;

    private Task Receive(MessageEvent next)
    {
        if (next.Message is { Sender: { } key } message)
            SetTyping(key, !IsStop(message.Payload));
        return Task.CompletedTask;
    }

    private void SetTyping(string key, bool isTyping)
    {
        var wasTyping = _expiryTimers.Remove(key, out var previous);
        previous?.Dispose();
        if (isTyping)
            _expiryTimers[key] = StartExpiryTimer(key);
        if (isTyping == wasTyping)
            return;

        Keys = [.. _expiryTimers.Keys];
        StateHasChanged();
    }

    private ITimer StartExpiryTimer(string key)
    {
        ITimer? timer = null;
        return timer = Time.CreateTimer(_ => InvokeAsync(ExpireUnlessRenewed), state: null, ExpireAfter, Timeout.InfiniteTimeSpan);

        void ExpireUnlessRenewed()
        {
            if (_expiryTimers.GetValueOrDefault(key) == timer)
                SetTyping(key, isTyping: false);
        }
    }

    private void Close()
    {
        _channel?.Dispose();
        foreach (var timer in _expiryTimers.Values)
            timer.Dispose();
        _expiryTimers.Clear();
        (Keys, _sentAt) = ([], null);
    }
}
