using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Blazor.Client;

/// <summary>Sends and receives a topic's messages for one component. Call it only on the renderer's dispatcher.</summary>
internal sealed class MessageChannel : IDisposable
{
    private readonly PageConnection _connection; // The page's shared client, connected from Acquire or OpenRoom until the release.
    private readonly PresenceRoom _room; // The client's handle for the topic. It raises MessageReceived for each message.
    private readonly Func<Action, Task> _dispatch;
    private readonly Action _errorChanged;
    private readonly ILogger _logger;
    private readonly PausedTopics? _pausedTopics; // Null in the browser.
    private MessageCallbacks? _callbacks; // Queues the received messages for the component's callback.
    private HubException? _sendError;
    private bool _isDisposed;

    /// <param name="dispatch">Runs work on the renderer's dispatcher.</param>
    /// <param name="errorChanged">Called on the dispatcher.</param>
    public MessageChannel(IComponent owner, IServiceProvider services, string topic, Func<Action, Task> dispatch, Action errorChanged)
    {
        _connection = services.GetService<PageConnection>() ?? throw ComponentErrors.NotSetUp(owner);
        _logger = services.GetService<ILogger<PresenceMessages>>() ?? NullLogger<PresenceMessages>.Instance;
        _pausedTopics = services.GetService<PausedTopics>();
        (_room, _dispatch, _errorChanged) = (_connection.OpenRoom(topic), dispatch, errorChanged);
    }

    public string Topic => _room.Topic;

    /// <summary>Why the last send failed or, if it did not, why the server rejected or ended the subscription.</summary>
    public HubException? Error { get; private set; }

    /// <summary>Call it once. A null name selects all messages.</summary>
    public void Listen(string? name, Func<MessageEvent, Task> callback)
    {
        var wasPaused = _pausedTopics?.AddListener(Topic) == true;
        var callbacks = _callbacks = new MessageCallbacks(callback, _dispatch, _logger);
        _room.MessageReceived += message =>
        {
            if (name is null || message.Name == name)
                callbacks.Enqueue(new(MessageEventKind.Message, message));
        };
        _room.Listening += () => callbacks.EnqueueSubscribed(hasGap: wasPaused);
        _room.MessagesMissed += _ => callbacks.EnqueueSubscribed(hasGap: true);
        _room.StatusChanged += _ => _dispatch(UpdateError);
        _room.ListenWithoutJoining(); // Receives messages without listing the user as present.
    }

    public async Task<bool> TrySendAsync(string name, object? payload)
    {
        var error = _isDisposed ? Unavailable("The component has been removed from the page.") : await SendAsync(name, payload);
        _sendError = error;
        UpdateError();
        return error is null;
    }

    /// <returns>Why the message was not sent, or null. <see cref="Error"/> does not change.</returns>
    public async Task<HubException?> SendAsync(string name, object? payload)
    {
        // The connection stays open for this message, even if the page navigates away now.
        var client = _connection.Acquire();
        try
        {
            await _room.SendAsync(name, payload, waitsForFirstConnection: true);
            return null;
        }
        catch (HubException rejected)
        {
            return rejected;
        }
        catch (InvalidOperationException disconnected)
        {
            // The server may have closed the connection for a reason, such as a ban.
            return client.Error is HubException closing && closing.GetErrorCode() is not null
                ? closing
                : Unavailable(disconnected.Message, disconnected);
        }
        finally
        {
            _ = _connection.ReleaseAsync(view: null);
        }
    }

    public void Dispose()
    {
        if (_isDisposed)
            return;

        _isDisposed = true;
        _callbacks?.Dispose();
        if (_callbacks is not null)
            _pausedTopics?.RemoveListener(Topic);
        _ = _connection.CloseRoomAsync(_room);
    }

    private static HubException Unavailable(string message, Exception? cause = null) =>
        new HubException(message, cause).WithCode(PresenceErrorCodes.Unavailable);

    private void UpdateError()
    {
        var before = Error;
        Error = _sendError ?? _room.Error;
        if (Error != before && !_isDisposed)
            PageUpdates.Run(_errorChanged);
    }
}
