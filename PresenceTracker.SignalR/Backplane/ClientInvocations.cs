using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using PresenceTracker.Messages;
using PresenceTracker.Protocol.Identity;
using PresenceTracker.SignalR.Backplane.Schema;

namespace PresenceTracker.SignalR.Backplane;

/// <summary>
/// Implements SignalR's client results across nodes: invokes a method on a client of any node, and returns its result. Thread-safe.
/// </summary>
internal sealed class ClientInvocations(LocalConnections connections, HubNodes nodes, HubMessageCodec codec)
{
    // Reserved for the envelope around a client's result.
    private const int AnswerOverheadBytes = 1024;

    // The invocations that are waiting for a result from a client of this node.
    private readonly ConcurrentDictionary<string, Pending> _pending = new(StringComparer.Ordinal);

    // The invocations that other nodes have started on this node's clients, until the result has been sent.
    private readonly ConcurrentDictionary<string, bool> _remoteInvocations = new(StringComparer.Ordinal);
    private readonly string _invocationPrefix = $"{Guid.NewGuid():N}-";
    private long _invocations;

    public async Task<T> InvokeAsync<T>(string connectionId, string methodName, object?[] args, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        var id = _invocationPrefix + Interlocked.Increment(ref _invocations).ToString(CultureInfo.InvariantCulture);
        var invocation = new InvocationMessage(id, methodName, args);
        var client = connections.Find(connectionId);
        CompletionMessage? completion;
        try
        {
            completion = client is not null
                ? await WaitForResultAsync(id, client, typeof(T), () => client.SendAsync(invocation), cancellationToken)
                    .ConfigureAwait(false)
                : await InvokeRemoteAsync(connectionId, invocation, typeof(T), cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            if (client is null)
            {
                var cancellation = new BackplaneMessage { Cancellation = new Cancellation { InvocationId = id } };
                nodes.Background.Observe(nameof(ClientInvocations), nodes.SendAsync(cancellation, CancellationToken.None));
            }

            // SignalR's default lifetime manager throws the same exception.
            throw new HubException("Invocation canceled by the server.");
        }

        return completion switch
        {
            null => throw new IOException($"Connection '{connectionId}' disconnected."),
            { Error: { } error } => throw new HubException(error),
            _ => (T)completion.Result!,
        };
    }

    public bool TryGetResultType(string invocationId, [NotNullWhen(true)] out Type? type)
    {
        type = _pending.GetValueOrDefault(invocationId)?.Type;
        return type is not null;
    }

    /// <summary>Completes an invocation. A result from any connection other than the invoked one is ignored.</summary>
    public void SetResult(string connectionId, CompletionMessage result)
    {
        if (_pending.TryGetValue(result.InvocationId!, out var pending) && pending.ConnectionId == connectionId)
            pending.Result.TrySetResult(result);
    }

    /// <summary>
    /// Handles an invocation, a reminder or a cancellation from another node. A reminder asks whether a result is still coming. An
    /// <c>Answer</c> with only the request's id (<c>Question</c>) means that this node has no such connection or invocation.
    /// </summary>
    public void Receive(NodeId from, BackplaneMessage payload)
    {
        switch (payload.BodyCase)
        {
            case BackplaneMessage.BodyOneofCase.Invocation when connections.Find(payload.Invocation.Connection) is { } client:
                // Not awaited, because the client may wait for user input.
                nodes.Background.Observe(nameof(ClientInvocations), HandleInvocationAsync(from, payload.Invocation, client));
                break;
            case BackplaneMessage.BodyOneofCase.Invocation:
                nodes.Reply(from, new Answer { Question = payload.Invocation.Question });
                break;
            case BackplaneMessage.BodyOneofCase.Reminder when !_remoteInvocations.ContainsKey(payload.Reminder.InvocationId):
                nodes.Reply(from, new Answer { Question = payload.Reminder.Question });
                break;
            case BackplaneMessage.BodyOneofCase.Cancellation:
                _pending.GetValueOrDefault(payload.Cancellation.InvocationId)?.Result.TrySetResult(null);
                break;
        }
    }

    /// <summary>Invokes a client of this node with <paramref name="send"/>, and reads its result as <paramref name="type"/>.</summary>
    /// <returns>Null if the client disconnects first, or the calling node cancels the invocation.</returns>
    private async Task<CompletionMessage?> WaitForResultAsync(
        string invocationId,
        BackplaneClient client,
        Type type,
        Func<Task> send,
        CancellationToken cancellationToken
    )
    {
        var result = new TaskCompletionSource<CompletionMessage?>(TaskCreationOptions.RunContinuationsAsynchronously);
        _pending[invocationId] = new Pending(client.Connection.ConnectionId, type, result);
        try
        {
            using var onDisconnect = client.Connection.ConnectionAborted.UnsafeRegister(
                static state => ((TaskCompletionSource<CompletionMessage?>)state!).TrySetResult(null),
                result
            );

            // Another node can cancel the invocation while it is still queued for a slow client.
            await Task.WhenAny(send(), result.Task).Unwrap().WaitAsync(cancellationToken).ConfigureAwait(false);
            return await result.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            _pending.TryRemove(invocationId, out _);
        }
    }

    private async Task<CompletionMessage?> InvokeRemoteAsync(
        string connectionId,
        InvocationMessage invocation,
        Type type,
        CancellationToken cancellationToken
    )
    {
        var request = new Invocation { Connection = connectionId, InvocationId = invocation.InvocationId! };
        request.Encoded.Add(codec.Encode(invocation));
        var answer = await nodes
            .AskAsync(
                requestId => new() { Invocation = new(request) { Question = requestId } },
                requestId => new BackplaneMessage
                {
                    Reminder = new() { Question = requestId, InvocationId = request.InvocationId },
                },
                cancellationToken
            )
            .ConfigureAwait(false)
            ?? throw new IOException($"Connection '{connectionId}' does not exist, or its server is not responding.");
        return answer.Completion is null
            ? null
            : codec.Decode(answer.Completion, type)
                ?? throw new HubException(
                    $"The result of connection '{connectionId}' uses the hub protocol {answer.Completion.Protocol}, which this server does "
                        + "not support."
                );
    }

    private async Task HandleInvocationAsync(NodeId from, Invocation request, BackplaneClient client)
    {
        _remoteInvocations[request.InvocationId] = true;
        try
        {
            // The result stays raw, because only the calling node knows its type.
            var protocol = client.Connection.Protocol;
            var send = () => client.SendAsync(request.Encoded[HubMessageCodec.IndexOf(protocol, request.Encoded)]);
            var completion = await WaitForResultAsync(request.InvocationId, client, typeof(RawResult), send, CancellationToken.None)
                .ConfigureAwait(false);
            var answer = new Answer { Question = request.Question, IsHere = true };
            if (completion is not null)
                answer.Completion = EncodeResult(protocol, completion);
            nodes.Reply(from, answer);
        }
        finally
        {
            _remoteInvocations.TryRemove(request.InvocationId, out _);
        }
    }

    private static EncodedMessage EncodeResult(IHubProtocol protocol, CompletionMessage completion)
    {
        var (result, bytesMax) = (HubMessageCodec.Encode(protocol, completion), NodeChannel.MessageBytesMax);
        if (result.Content.Length <= bytesMax - AnswerOverheadBytes)
            return result;

        var error = $"The client's result has {result.Content.Length} bytes, which exceeds the backplane's limit of {bytesMax} bytes.";
        return HubMessageCodec.Encode(protocol, CompletionMessage.WithError(completion.InvocationId!, error));
    }

    private sealed record Pending(string ConnectionId, Type Type, TaskCompletionSource<CompletionMessage?> Result);
}
