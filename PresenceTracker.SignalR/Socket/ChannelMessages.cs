using System.Text;
using PresenceTracker.Messages;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Phoenix;

namespace PresenceTracker.SignalR.Socket;

/// <summary>Sends a topic's messages to one channel (a client's join on a socket), as Phoenix pushes or Supabase broadcasts.</summary>
internal sealed class ChannelMessages(SocketConnection connection, SocketChannel channel) : IMessageSink
{
    // With these names a client could close the channels of others, forge their presences, or answer their pushes.
    private static readonly string[] ReservedPrefixes = ["phx_", "presence_", "chan_reply_"];

    // A node that has just died would otherwise delay the reply to a join until the failure detector notices.
    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource _replied = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _wrapsPayloads;

    /// <summary>Null until <see cref="SubscribeAsync"/>, and for a client that may only publish.</summary>
    public MessageListener? Listener { get; private set; }

    /// <summary>Whether the protocol itself uses this name.</summary>
    public static bool IsReserved(string name) =>
        name.Length == 0 || ReservedPrefixes.Any(prefix => name.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>Creates the listener, and waits until the other nodes send the topic's messages here.</summary>
    /// <exception cref="PresenceException">The topic is invalid, or the node has stopped.</exception>
    public async Task SubscribeAsync(ClientSession session)
    {
        _wrapsPayloads = session.Registry.Options.WrapSocketPayloads;
        Listener = session.Registry.Messages.Add(channel.Room, session.Outbox, session.HiddenKeys, this);
        try
        {
            await Listener.Ready.WaitAsync(ReadyTimeout, session.Tracker.SystemClock).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            // Messages from this node and from the nodes that did answer already arrive.
        }
    }

    /// <summary>The reply to the join has been sent, so messages can follow.</summary>
    public void Replied() => _replied.TrySetResult();

    /// <summary>Nothing is sent after the task has completed.</summary>
    public Task EndAsync()
    {
        var ending = Listener?.EndAsync() ?? Task.CompletedTask;
        Replied(); // Releases the sends that still wait for the reply to the join. They then find the listener ended.
        return ending;
    }

    public async ValueTask SendAsync(SharedMessage message)
    {
        await _replied.Task.ConfigureAwait(false);
        if (Listener!.IsEnded || (!channel.IsSupabase && IsReserved(message.Message.Name)))
            return; // A reserved name is harmless to Supabase clients, which get it inside a "broadcast" event.

        var format = connection.Version switch
        {
            SocketVersion.V1 => channel.IsSupabase ? WireFormat.SupabaseV1 : WireFormat.PhoenixV1,
            _ => channel.IsSupabase ? WireFormat.SupabaseV2 : WireFormat.PhoenixV2,
        };
        var push = message.Encoded<byte[]>(format, _wrapsPayloads ? EncodeWrapped : Encode);
        await connection.SendAsync(push, channel.PushPrefix).ConfigureAwait(false);
    }

    // The protocol cannot report lost messages, so the channel fails and the client rejoins. Its presence stays, so others see no leave.
    public async ValueTask ReportGapAsync(string topic)
    {
        await _replied.Task.ConfigureAwait(false);
        if (Listener!.IsEnded)
            return;

        _ = Listener.EndAsync();
        await connection.SendChannelErrorAsync(channel, Outbox.TooSlow).ConfigureAwait(false);
    }

    // Some client libraries accept only JSON objects, so any other payload becomes {"value": payload}.
    private static byte[] EncodeWrapped(TopicMessage message, WireFormat format)
    {
        if (message.Payload.Span.TrimStart(" \t\r\n"u8) is [(byte)'{', ..])
            return Encode(message, format);

        byte[] wrapped = [.. "{\"value\":"u8, .. message.Payload.Span, .. "}"u8];
        return Encode(new TopicMessage(message.Topic, message.Name, wrapped, message.Sender), format);
    }

    /// <summary>Encodes the end of a frame, which all channels share. Each channel sends its own <c>PushPrefix</c> before it.</summary>
    private static byte[] Encode(TopicMessage message, WireFormat format)
    {
        var version = format is WireFormat.PhoenixV1 or WireFormat.SupabaseV1 ? SocketVersion.V1 : SocketVersion.V2;
        return format is WireFormat.PhoenixV1 or WireFormat.PhoenixV2
            ? SocketFrames.PushSuffix(version, message.Name, message.Payload.Span)
            : SocketFrames.PushSuffix(version, "broadcast", BroadcastOf(message));
    }

    // Supabase clients pass on members next to the payload, so they get the sender. Phoenix clients only pass on the payload.
    private static byte[] BroadcastOf(TopicMessage message)
    {
        var encoder = PhoenixJson.WriterOptions.Encoder!;
        var payload = message.Payload.Span;
        var senderMember = message.Sender is { } sender ? $",\"sender\":\"{encoder.Encode(PrototypeNames.Escape(sender))}\"" : "";
        var end = Encoding.UTF8.GetBytes(senderMember + "}");
        if (FlatBroadcast.IsFlat(message.Payload, message.Name)) // The payload is already a whole broadcast, so only add the sender.
            return [.. payload[..payload.LastIndexOf((byte)'}')], .. end];

        var start = Encoding.UTF8.GetBytes($"{{\"type\":\"broadcast\",\"event\":\"{encoder.Encode(message.Name)}\",\"payload\":");
        return [.. start, .. payload, .. end];
    }
}
