using System.Collections.Concurrent;
using System.Net.WebSockets;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>
/// The baseline server: in-memory rooms that send each change to every member over WebSockets. It has no cluster, limits or validation, and
/// a slow client blocks its room.
/// </summary>
internal sealed class BaselineSocketServer
{
    private readonly ConcurrentDictionary<string, Room> _rooms = new(StringComparer.Ordinal);

    public async Task ServeAsync(HttpContext context)
    {
        using var socket = await context.WebSockets.AcceptWebSocketAsync();
        using var member = new Member(socket);
        var buffer = new byte[4 * 1024];
        Room? room = null;
        try
        {
            while (
                await socket.ReceiveAsync(buffer.AsMemory(), CancellationToken.None) is { MessageType: WebSocketMessageType.Text } received
            )
            {
                // [join_ref, ref, topic, event, payload]
                using var frame = JsonDocument.Parse(buffer.AsMemory(0, received.Count));
                var (joinRef, payload) = (frame.RootElement[0].GetRawText(), frame.RootElement[4]);
                var topic = frame.RootElement[2].GetString()!;
                await member.SendAsync(
                    $$$"""[{{{joinRef}}},{{{frame.RootElement[1].GetRawText()}}},"{{{topic}}}","phx_reply",{"status":"ok","response":{}}]"""
                );
                if (topic == "phoenix")
                    continue;

                var joins = frame.RootElement[3].ValueEquals("phx_join");
                if (joins)
                {
                    member.Key = payload.GetProperty("key").GetString()!;
                    room = _rooms.GetOrAdd(topic, topic => new Room(topic));
                }

                await room!.ChangeAsync(member, payload.GetProperty("meta").GetRawText(), joins ? joinRef : null);
            }
        }
        catch (WebSocketException)
        {
            // The client is gone.
        }

        await (room?.ChangeAsync(member, meta: null, joinRef: null) ?? Task.CompletedTask);
    }

    private sealed class Member(WebSocket socket) : IDisposable
    {
        private readonly SemaphoreSlim _lock = new(1, 1);

        public string Key { get; set; } = "";

        public string? Meta { get; set; }

        public Task SendAsync(string frame) => SendAsync(Encoding.UTF8.GetBytes(frame));

        public async Task SendAsync(byte[] frame)
        {
            await _lock.WaitAsync();
            try
            {
                await socket.SendAsync(frame.AsMemory(), WebSocketMessageType.Text, endOfMessage: true, CancellationToken.None);
            }
            catch (Exception gone) when (gone is WebSocketException or ObjectDisposedException or IOException)
            {
                // The receive loop detects the closed connection and removes the member.
            }
            finally
            {
                _lock.Release();
            }
        }

        public void Dispose() => _lock.Dispose();
    }

    private sealed class Room(string topic)
    {
        private readonly SemaphoreSlim _lock = new(1, 1);
        private readonly Dictionary<string, Member> _members = new(StringComparer.Ordinal);
        private long _lastRef;

        /// <param name="meta">The new meta, or null for a leave.</param>
        /// <param name="joinRef">The Phoenix join ref, or null if the member has already joined.</param>
        public async Task ChangeAsync(Member changed, string? meta, string? joinRef)
        {
            await _lock.WaitAsync();
            try
            {
                var before = changed.Meta;
                changed.Meta = meta is null ? null : $$"""{{meta[..^1]}},"phx_ref":"F{{++_lastRef:x15}}"}""";
                if (meta is null && _members.GetValueOrDefault(changed.Key) == changed)
                    _members.Remove(changed.Key);

                var diff = Encoding.UTF8.GetBytes(
                    $$"""[null,null,"{{topic}}","presence_diff",{"joins":{{ToJson(changed.Key, changed.Meta)}},"leaves":{{ToJson(changed.Key, before)}}}]"""
                );
                foreach (var member in _members.Values)
                {
                    await member.SendAsync(diff);
                }

                if (joinRef is not null)
                {
                    _members[changed.Key] = changed;
                    var state = string.Join(
                        ',',
                        _members.Select(member =>
                            $$"""
                                "{{member.Key}}":{"metas":[{{member.Value.Meta}}]}
                                """
                        )
                    );
                    await changed.SendAsync($$"""[{{joinRef}},null,"{{topic}}","presence_state",{{{state}}}]""");
                }
            }
            finally
            {
                _lock.Release();
            }
        }

        private static string ToJson(string key, string? meta) => meta is null ? "{}" : $$$"""{"{{{key}}}":{"metas":[{{{meta}}}]}}""";
    }
}
