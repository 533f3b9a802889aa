using System.Text.Json;
using PresenceTracker.Messages;
using PresenceTracker.Protocol.Identity;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// Finds out which presences have an open connection on any node. After a page reload, the old connection stays listed for the leave grace,
/// and must not count toward a limit. Thread-safe.
/// </summary>
internal sealed class OpenConnections(Tracker tracker, SessionRegistry sessions)
{
    private const string OwnerPrefix = "connection:";

    private readonly NodeRequests<string[]> _requests = new();
    private Task<NodeChannel>? _channel;

    /// <summary>Starts answering other nodes.</summary>
    public void Start()
    {
        _channel = OpenAsync();
        sessions.Background.Observe(nameof(OpenConnections), _channel);
    }

    /// <returns>Those of the presences whose connection has ended, or whose node does not answer.</returns>
    public async Task<IEnumerable<Presence>> ClosedAsync(IEnumerable<Presence> presences, CancellationToken cancellationToken)
    {
        var closed = await Task.WhenAll(
            presences
                .Where(HasConnection)
                .GroupBy(presence => presence.Node)
                .Select(async ofNode =>
                {
                    var ids = ofNode.Select(IdOf).Distinct().ToArray();
                    var open =
                        ofNode.Key.Address == tracker.Self.Address ? OpenHere(ids) : await AskAsync(ofNode.Key, ids, cancellationToken);
                    return ofNode.Where(presence => !open.Contains(IdOf(presence)));
                })
        );
        return closed.SelectMany(presence => presence);
    }

    /// <summary>Whether a client connection owns the presence, and not a backend.</summary>
    public static bool HasConnection(Presence presence) => presence.OwnerUtf8.Span.StartsWith("connection:"u8);

    private static string IdOf(Presence presence) => presence.Owner[OwnerPrefix.Length..];

    private string[] OpenHere(string[] ids) => [.. ids.Where(sessions.IsOpen)];

    private async Task<string[]> AskAsync(NodeId node, string[] ids, CancellationToken cancellationToken)
    {
        var channel = await _channel!;
        return await _requests.AskAsync(
            node,
            (number, token) => SendAsync(channel, node, new Query(number, IsAnswer: false, ids), token),
            sessions.Options.OpenConnectionsTimeout,
            cancellationToken
        ) ?? [];
    }

    private async Task<NodeChannel> OpenAsync()
    {
        var channel = await tracker.OpenChannelAsync("presence:connections");

        // The read loop must not keep the execution context of the first connection.
        using (ExecutionContext.SuppressFlow())
            sessions.Background.StartLoop(nameof(OpenConnections), () => ReadAsync(channel));
        return channel;
    }

    private async Task ReadAsync(NodeChannel channel)
    {
        try
        {
            await foreach (var message in channel.Messages())
            {
                if (message.Kind != NodeMessageKind.Content || Read(message.Content) is not { Ids: not null } query)
                    continue;

                if (!query.IsAnswer)
                    sessions.Background.Observe(
                        nameof(OpenConnections),
                        SendAsync(channel, message.From, query with { IsAnswer = true, Ids = OpenHere(query.Ids) }, CancellationToken.None)
                    );
                else
                    _requests.Replied(message.From, query.Number, query.Ids);
            }
        }
        catch (TrackerStoppedException)
        {
            // The node has stopped.
        }
    }

    private static Query? Read(ReadOnlyMemory<byte> content)
    {
        try
        {
            return JsonSerializer.Deserialize<Query>(content.Span);
        }
        catch (JsonException)
        {
            // No release sends malformed JSON.
            return null;
        }
    }

    private static Task SendAsync(NodeChannel channel, NodeId to, Query query, CancellationToken cancellationToken) =>
        channel.SendAsync(JsonSerializer.SerializeToUtf8Bytes(query), to, cancellationToken);

    /// <param name="Ids">The connection ids to check, or in a reply, those that are open.</param>
    private sealed record Query(ulong Number, bool IsAnswer, string[] Ids);
}
