using System.Text.Json;
using PresenceTracker.Messages;
using PresenceTracker.Protocol.Identity;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>Asks other nodes about their sessions, and answers them, with JSON over a node channel. Thread-safe.</summary>
/// <param name="answer">Returns a copy of the question that contains this node's answer.</param>
internal sealed class NodeQueries<TMessage>(Tracker tracker, string channelName, Func<TMessage, TMessage> answer)
    where TMessage : NodeQuery
{
    private static readonly JsonSerializerOptions Json = new()
    {
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    private readonly NodeRequests<TMessage> _requests = new(tracker.SystemClock);
    private Task<NodeChannel>? _channel;

    /// <summary>Starts answering other nodes.</summary>
    public Task StartAsync() => _channel = OpenAsync();

    /// <returns>Null if the node does not answer in time.</returns>
    public async Task<TMessage?> AskAsync(NodeId node, TMessage question, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (node.Address == tracker.Self.Address)
            return answer(question);

        var channel = await _channel!.ConfigureAwait(false);
        return await _requests.AskAsync(node, SendAsync, timeout, cancellationToken).ConfigureAwait(false);

        Task SendAsync(ulong number, CancellationToken token) => channel.SendAsync(Write(question with { Number = number }), node, token);
    }

    private async Task<NodeChannel> OpenAsync()
    {
        var channel = await tracker.OpenChannelAsync(channelName).ConfigureAwait(false);

        // The read loop must not keep the execution context of the first connection.
        using (ExecutionContext.SuppressFlow())
            tracker.Background.StartLoop(channelName, () => ReadAsync(channel));
        return channel;
    }

    private async Task ReadAsync(NodeChannel channel)
    {
        await foreach (var message in channel.Messages().ConfigureAwait(false))
        {
            if (message.Kind != NodeMessageKind.Content || Read(message.Content) is not { } query)
                continue;

            if (query.IsAnswer)
                _requests.Replied(message.From, query.Number, query);
            else
                tracker.Background.Observe(channelName, AnswerAsync(channel, query, message.From));
        }
    }

    private async Task AnswerAsync(NodeChannel channel, TMessage question, NodeId to) =>
        await channel.SendAsync(Write(answer(question) with { IsAnswer = true }), to).ConfigureAwait(false);

    private static byte[] Write(TMessage message) => JsonSerializer.SerializeToUtf8Bytes(message, Json);

    private static TMessage? Read(ReadOnlyMemory<byte> content)
    {
        try
        {
            return JsonSerializer.Deserialize<TMessage>(content.Span, Json);
        }
        catch (JsonException)
        {
            // No release sends malformed JSON.
            return null;
        }
    }
}

/// <summary>A question, or its answer. The member names are part of the wire format, and a new member must be optional.</summary>
internal abstract record NodeQuery
{
    public ulong Number { get; init; }

    public bool IsAnswer { get; init; }
}
