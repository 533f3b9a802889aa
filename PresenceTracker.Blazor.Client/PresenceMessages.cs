using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.Blazor.Client;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker;

/// <summary>
/// Receives and sends the messages of a topic, in the Server, WebAssembly and Auto render modes. It does not join the topic. By default
/// only members may send, so add <see cref="PresenceView"/> or <see cref="TrackPresence"/> too.
/// </summary>
/// <remarks>
/// <para>The callbacks run one at a time and in order. An exception in a callback is logged, and the next message is delivered. If more
/// than 1 MiB of messages is waiting for a slow callback, those messages are dropped, and <see cref="OnMissed"/> is called.</para>
/// <para>It renders only the reason for an <see cref="Error"/>, in an element with the class <c>presence-removed</c>.</para>
/// </remarks>
[CacheBehavior(CacheBehavior.Throw)]
[CacheCondition(CacheVaryBy.User)]
public sealed class PresenceMessages : ComponentBase, IDisposable
{
    private MessageChannel? _channel;
    private (string Topic, string? Name, bool Listens) _opened;

    /// <summary>The topic, such as <c>room:1</c>.</summary>
    [Parameter]
    [EditorRequired]
    public string Topic { get; set; } = "";

    /// <summary>The name of the messages to receive, such as <c>new_msg</c>. Default: all messages, including <c>typing</c>.</summary>
    [Parameter]
    public string? Name { get; set; }

    /// <summary>Called for each message, from any server, including the page's own.</summary>
    [Parameter]
    public EventCallback<RoomMessage> OnMessage { get; set; }

    /// <summary>
    /// Called when the subscription is live: at first, after a change of <see cref="Topic"/> or <see cref="Name"/>, and after every gap.
    /// Load the topic's history in it, and merge it with the messages by ID. If it throws, it is called again within 10 seconds.
    /// </summary>
    [Parameter]
    public EventCallback OnSubscribed { get; set; }

    /// <summary>
    /// Called when messages may have been missed, for example after a reconnect or when a paused circuit resumes. Delivery has already
    /// resumed. To load a history, use <see cref="OnSubscribed"/>, which also covers the time before the first subscription.
    /// </summary>
    [Parameter]
    public EventCallback OnMissed { get; set; }

    /// <summary>
    /// Why the last send failed or, if it did not, why the component receives no messages; otherwise null. Use
    /// <see cref="HubExceptionExtensions.GetErrorCode(HubException)"/> for the code. A rejected subscription is retried.
    /// </summary>
    public HubException? Error => _channel?.Error;

    [Inject]
    private IServiceProvider Services { get; set; } = null!;

    /// <summary>
    /// Sends a message to all subscribers of the topic, under the key with which the page has joined it. Waits for the page's first
    /// connection, and for a join that is in progress. Messages are not queued during a reconnect. Thread-safe.
    /// </summary>
    /// <param name="name">The kind of message, such as <c>new_msg</c>.</param>
    /// <param name="payload">Serialized to JSON.</param>
    /// <returns>
    /// False if the server rejected the message, the connection was lost, or the component has been removed. <see cref="Error"/> then has
    /// the reason.
    /// </returns>
    /// <exception cref="ArgumentNullException"><paramref name="name"/> is null.</exception>
    /// <exception cref="InvalidOperationException">The component has not been rendered interactively.</exception>
    public async Task<bool> TrySendAsync(string name, object? payload = null)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (_channel is null)
            throw new InvalidOperationException($"{nameof(PresenceMessages)} can send only after it has been rendered interactively.");

        var isSent = false;
        await InvokeAsync(async () => isSent = await _channel.TrySendAsync(name, payload));
        return isSent;
    }

    /// <summary>Stops receiving. Blazor calls it when the component is removed.</summary>
    public void Dispose() => _channel?.Dispose();

    protected override void OnParametersSet()
    {
        ComponentErrors.RequireTopic(this, Topic);
        var wanted = (Topic, Name, Listens: OnMessage.HasDelegate || OnSubscribed.HasDelegate);
        if (!RendererInfo.IsInteractive || wanted == _opened)
            return;

        _channel?.Dispose();
        (_channel, _opened) = (new MessageChannel(this, Services, Topic, InvokeAsync, StateHasChanged), wanted);
        if (wanted.Listens)
            _channel.Listen(Name, RaiseAsync);
    }

    protected override void BuildRenderTree(RenderTreeBuilder builder) => builder.AddContent(0, ComponentErrors.Alert(Error?.Message));

    private Task RaiseAsync(MessageEvent next) =>
        next.Kind switch
        {
            MessageEventKind.Gap => EventCallbacks.InvokeAsync(OnMissed),
            MessageEventKind.Subscribed => EventCallbacks.InvokeAsync(OnSubscribed),
            _ => EventCallbacks.InvokeAsync(OnMessage, next.Message!),
        };
}
