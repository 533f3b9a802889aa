using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;
using PresenceTracker.Messages;
using PresenceTracker.Protocol.Identity;
using PresenceTracker.SignalR.Backplane.Schema;

namespace PresenceTracker.SignalR.Backplane;

/// <summary>
/// Exchanges SignalR backplane messages with the same hub on other nodes, over a channel: a named message stream between nodes. A send to a
/// group reaches the nodes that joined it. The channel opens on first use, because the node must not start before the host. Thread-safe.
/// </summary>
internal sealed partial class HubNodes : IDisposable
{
    private const int NameBytesMax = 200;

    // Every node that serves the hub joins this group. A SignalR group named "" still works, because its members are all on those nodes.
    private static readonly string[] AllServersGroup = [""];

    private readonly Lock _opening = new();
    private readonly Lazy<NodeRequests<Answer>> _requests;
    private readonly string _hub;
    private readonly IServiceProvider _services;
    private readonly Action<NodeId, BackplaneMessage> _receive;
    private readonly ILogger _logger;
    private Task<NodeChannel>? _channel;
    private bool _hasWarnedOfStop;

    /// <param name="receive">Called for each message from another node, one at a time. Must not block.</param>
    public HubNodes(Type hub, IServiceProvider services, Action<NodeId, BackplaneMessage> receive, ILogger logger)
    {
        (_hub, _services, _receive, _logger) = (ChannelNameOf(hub), services, receive, logger);
        _requests = new(() => new(Time), LazyThreadSafetyMode.PublicationOnly);
        GroupChanges = new RemoteGroupChanges(this);
    }

    public Tracker Tracker => field ??= _services.GetRequiredService<Tracker>();

    public BackplaneBudget Budget => field ??= _services.GetRequiredService<BackplaneBudget>();

    public BackgroundTasks Background => Tracker.Background;

    public TimeProvider Time => Tracker.SystemClock;

    /// <summary>Changes the groups of remote connections, and retries after a node was lost. Budget reports its queue size.</summary>
    public RemoteGroupChanges GroupChanges { get; }

    public Task<NodeChannel> OpenAsync()
    {
        if (_channel is { IsCompletedSuccessfully: true } open)
            return open;

        lock (_opening)
        {
            return _channel is null or { IsFaulted: true } ? _channel = OpenNowAsync() : _channel;
        }
    }

    /// <summary>Sends to the other nodes that serve the hub. Does nothing after this node has left its cluster.</summary>
    /// <exception cref="LimitExceededException">The message is too large, or too many are queued.</exception>
    public Task SendAsync(BackplaneMessage payload, CancellationToken cancellationToken) =>
        UnlessStoppedAsync(channel => channel.SendAsync(payload.ToByteArray(), AllServersGroup, cancellationToken));

    /// <summary>Sends a hub message to the nodes that may have recipients.</summary>
    /// <inheritdoc cref="SendAsync" path="/exception"/>
    public async Task DeliverAsync(Delivery delivery)
    {
        IEnumerable<string> groups = delivery.Audience == Audience.Groups ? delivery.Names : AllServersGroup;
        var message = new BackplaneMessage { Delivery = delivery };
        var isSent = await UnlessStoppedAsync(channel => channel.SendAsync(message.ToByteArray(), groups)).ConfigureAwait(false);

        // Warn if this node has stopped and other nodes miss the message. Do not throw: hubs send from OnDisconnectedAsync at shutdown.
        if ((isSent && !Tracker.Lifecycle.Terminated.IsCompleted) || Tracker.Nodes.Count <= 1)
            return;

        Budget.SentAfterStop();
        if (!Interlocked.Exchange(ref _hasWarnedOfStop, true))
            SentAfterStop(_hub);
    }

    /// <summary>Queries the other nodes about a connection that is not on this node.</summary>
    /// <param name="payload">Creates the query from a request id, which the answer must repeat as its <c>Question</c>.</param>
    /// <param name="reminder">Creates the message that asks whether a reply is still coming; null if the caller does not wait long.</param>
    /// <returns>The answer of the node that has the connection; null if no reachable node has it.</returns>
    public async Task<Answer?> AskAsync(
        Func<ulong, BackplaneMessage> payload,
        Func<ulong, BackplaneMessage>? reminder,
        CancellationToken cancellationToken
    )
    {
        var channel = await OpenAsync().ConfigureAwait(false);
        return await _requests
            .Value.AskAsync(
                () => channel.FindAsync(AllServersGroup[0], cancellationToken),
                requestId => SendAsync(payload(requestId), cancellationToken),
                reminder is null ? null : (requestId, node) => SendInBackground(reminder(requestId), node),
                cancellationToken
            )
            .ConfigureAwait(false);
    }

    /// <summary>Sends an answer without waiting, so that a slow node cannot block the read loop. Failures are logged.</summary>
    public void Reply(NodeId to, Answer answer) => SendInBackground(new BackplaneMessage { Answer = answer }, to);

    /// <summary>Registers one more local member of the group, so that other nodes send the group's messages here.</summary>
    /// <returns>Completes when the other nodes know that this node has members.</returns>
    public Task JoinAsync(string group) => UnlessStoppedAsync(channel => channel.JoinAsync(group));

    /// <summary>Unregisters one local member of the group. The channel is already open, because a client has connected.</summary>
    public void Leave(string group) => _channel!.Result.Leave(group);

    public void Dispose()
    {
        if (_channel is { IsCompletedSuccessfully: true } open)
            Background.Observe(nameof(HubNodes), open.Result.DisposeAsync().AsTask());
    }

    // A type name that is too long for a channel, such as a generic one, is hashed.
    private static string ChannelNameOf(Type hub)
    {
        var name = Encoding.UTF8.GetBytes(hub.ToString());
        return name.Length <= NameBytesMax ? $"hub:{hub}" : $"hub:{Convert.ToHexString(SHA256.HashData(name))}";
    }

    private async void SendInBackground(BackplaneMessage payload, NodeId to)
    {
        try
        {
            await UnlessStoppedAsync(channel => channel.SendAsync(payload.ToByteArray(), to)).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            LogSendFailed(_hub, to, failure);
        }
    }

    /// <returns>False if the node no longer accepts the call.</returns>
    private async Task<bool> UnlessStoppedAsync(Func<NodeChannel, Task> call)
    {
        try
        {
            await call(await OpenAsync().ConfigureAwait(false)).ConfigureAwait(false);
            return true;
        }
        catch (TrackerStoppedException)
        {
            return false;
        }
    }

    private async Task<NodeChannel> OpenNowAsync()
    {
        var channel = await Tracker.OpenChannelAsync(_hub).ConfigureAwait(false);
        Budget.Add(GroupChanges);

        // The channel does not report nodes lost before it opened. Assume one, so that unconfirmed group changes are kept for a while.
        GroupChanges.NodeLost();

        // Use the thread pool, because replies need _channel, which may not be assigned yet. Suppress the execution context, so that the
        // loop does not run as the first client that connected.
        using (ExecutionContext.SuppressFlow())
            Background.Observe(nameof(HubNodes), Task.Run(() => ReadAsync(channel)));

        // After this, other nodes include this node in their broadcasts and connection queries.
        await channel.JoinAsync(AllServersGroup[0]).ConfigureAwait(false);
        return channel;
    }

    private async Task ReadAsync(NodeChannel channel)
    {
        try
        {
            await foreach (var message in channel.Messages().ConfigureAwait(false))
            {
                Receive(message);
            }
        }
        catch (TrackerStoppedException)
        {
            _requests.Value.End();
        }
    }

    private void Receive(NodeMessage message)
    {
        try
        {
            switch (message.Kind)
            {
                case NodeMessageKind.Unreachable:
                    GroupChanges.NodeLost();
                    _requests.Value.Lost(message.From);
                    break;
                case NodeMessageKind.Reachable:
                    GroupChanges.NodeReturned();
                    break;
                case NodeMessageKind.Content:
                    var payload = BackplaneMessage.Parser.ParseFrom(message.Content.Span);
                    if (payload.Answer is { } answer)
                        _requests.Value.Replied(message.From, answer.Question, answer.IsHere ? answer : null);
                    else
                        _receive(message.From, payload);
                    break;
            }
        }
        catch (Exception failure)
        {
            NotHandled(_hub, message.From, failure);
        }
    }

    [LoggerMessage(1100, LogLevel.Warning, "Failed to deliver a backplane message from node {Node} to local clients of hub {Hub}.")]
    private partial void NotHandled(string hub, NodeId node, Exception failure);

    [LoggerMessage(1101, LogLevel.Warning, "Failed to send a backplane message for hub {Hub} to node {Node}.")]
    private partial void LogSendFailed(string hub, NodeId node, Exception failure);

    [LoggerMessage(
        1102,
        LogLevel.Warning,
        "Hub {Hub} sent a message after this node left its cluster. This and later messages do not reach clients on other servers."
    )]
    private partial void SentAfterStop(string hub);
}
