using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using static PresenceTracker.SignalR.Socket.SocketFrame;

namespace PresenceTracker.SignalR.Socket;

/// <summary>A parsed <c>phx_join</c> request.</summary>
/// <param name="Room">The topic's name in the tracker.</param>
/// <param name="Key">The key to track, now or on a later <c>track</c> event; null if the client specifies none.</param>
/// <param name="Meta">Null if the join itself tracks no presence.</param>
internal sealed record SocketJoin(string Room, string? Key, Meta? Meta)
{
    // Supabase uses one prefix for public and private channels. They must stay separate, so private ones get their own in the tracker.
    public const string RealtimePrefix = "realtime:";
    private const string PrivatePrefix = GuardedTopics.PrivateChannelPrefix;
    private const string PrivateConfig = "config: {private: true}";

    public bool IsSupabase { get; private init; }

    /// <summary>Whether the client receives the topic's presences.</summary>
    public bool WantsPresence { get; private init; } = true;

    /// <summary>Supabase's <c>broadcast.self</c>: whether the client receives its own broadcasts.</summary>
    public bool WantsOwnBroadcasts { get; private init; }

    /// <summary>Supabase's <c>broadcast.ack</c>: whether the server acknowledges the client's broadcasts.</summary>
    public bool WantsAcks { get; private init; }

    /// <returns>The name that socket clients use for a tracker topic.</returns>
    public static string TopicOf(string room) =>
        room.StartsWith(PrivatePrefix, StringComparison.Ordinal) ? RealtimePrefix + room[PrivatePrefix.Length..] : room;

    /// <param name="channel">The name of a Supabase channel, without its prefix.</param>
    /// <returns>The channel's topic in the tracker.</returns>
    public static string RoomOf(string channel, bool isPrivate) => (isPrivate ? PrivatePrefix : RealtimePrefix) + channel;

    /// <exception cref="PresenceRefusedException">The join request is not valid for any client.</exception>
    /// <exception cref="InvalidMetaException">The meta is invalid.</exception>
    // Phoenix clients may share the room: they send no config, and give their key in the join itself.
    public static SocketJoin Of(string topic, JsonElement payload)
    {
        if (!topic.StartsWith(RealtimePrefix, StringComparison.Ordinal))
            return OfPhoenix(topic, payload);

        var config = Member(payload, "config");
        if (IsSet(payload, "private") && !IsSet(config ?? default, "private"))
        {
            // Otherwise the client would silently join the public channel.
            throw Invalid($"private: true must be inside config. Join {topic} with {PrivateConfig}.");
        }

        return config is not null || Member(payload, "key") is null ? OfRealtime(topic, payload) : OfPhoenix(topic, payload);
    }

    /// <summary>The member of a payload as a meta; an empty one if there is none.</summary>
    /// <exception cref="InvalidMetaException">The member is not a valid meta.</exception>
    public static Meta MetaIn(JsonElement payload, string member) =>
        Member(payload, member) is { ValueKind: not JsonValueKind.Null } meta ? Metas.Parse(WithoutRefs(meta)) : Meta.Empty;

    /// <returns>Null if the member is missing or is not a string.</returns>
    public static string? TextIn(JsonElement payload, string member) =>
        Member(payload, member) is { ValueKind: JsonValueKind.String } text ? ReadString(text) : null;

    // Supabase's C# client sends these members as null, and other clients send back a meta that they received. The server assigns both.
    private static ReadOnlySpan<byte> WithoutRefs(JsonElement meta)
    {
        if (meta.ValueKind != JsonValueKind.Object || !meta.EnumerateObject().Any(IsRef))
            return JsonMarshal.GetRawUtf8Value(meta);

        // Copies the raw text, because a JSON writer would throw on invalid strings before the meta is validated.
        var json = new ArrayBufferWriter<byte>();
        json.Write("{"u8);
        foreach (var member in meta.EnumerateObject().Where(member => !IsRef(member)))
        {
            json.Write(json.WrittenCount == 1 ? "\""u8 : ",\""u8);
            json.Write(JsonMarshal.GetRawUtf8PropertyName(member));
            json.Write("\":"u8);
            json.Write(JsonMarshal.GetRawUtf8Value(member.Value));
        }

        json.Write("}"u8);
        return json.WrittenSpan;
    }

    private static bool IsRef(JsonProperty member)
    {
        var name = JsonMarshal.GetRawUtf8PropertyName(member);
        return name.SequenceEqual("phx_ref"u8) || name.SequenceEqual("phx_ref_prev"u8);
    }

    private static SocketJoin OfPhoenix(string topic, JsonElement payload)
    {
        if (topic.StartsWith(PrivatePrefix, StringComparison.Ordinal))
        {
            var reason = $"{topic} is a private Supabase channel. Join {TopicOf(topic)} with {PrivateConfig}.";
            throw new PresenceRefusedException(reason, PresenceErrorCode.ReservedName);
        }

        if (Member(payload, "key") is not { ValueKind: not JsonValueKind.Null } key)
        {
            return new SocketJoin(topic, null, null);
        }

        return key.ValueKind == JsonValueKind.String
            ? new SocketJoin(topic, ReadString(key), MetaIn(payload, "meta"))
            : throw Invalid("The key must be a string.");
    }

    // A Supabase join has no meta. The client is listed only after it sends a track event.
    private static SocketJoin OfRealtime(string topic, JsonElement payload)
    {
        var config = Member(payload, "config") ?? default;
        if (Member(config, "postgres_changes") is { ValueKind: JsonValueKind.Array } changes && changes.GetArrayLength() > 0)
        {
            throw Invalid(
                "postgres_changes is not supported: this server only provides presence and broadcast. Remove .on('postgres_changes', ...)."
            );
        }

        var presence = Member(config, "presence") ?? default;
        var broadcast = Member(config, "broadcast") ?? default;
        if (Member(broadcast, "replay") is { ValueKind: not (JsonValueKind.Null or JsonValueKind.False) })
        {
            throw Invalid("replay is not supported: this server does not store messages. Remove replay from config.broadcast.");
        }

        var key = Member(presence, "key") switch
        {
            { ValueKind: JsonValueKind.String } text => ReadString(text),
            { ValueKind: JsonValueKind.Number } number => number.GetRawText(),
            _ => null,
        };
        var room = RoomOf(topic[RealtimePrefix.Length..], IsSet(config, "private"));
        return new SocketJoin(room, string.IsNullOrEmpty(key) ? null : key, null)
        {
            IsSupabase = true,
            WantsPresence = IsSet(presence, "enabled", otherwise: true),
            WantsOwnBroadcasts = IsSet(broadcast, "self"),
            WantsAcks = IsSet(broadcast, "ack"),
        };
    }

    // Like Supabase, this also accepts the strings "true" and "false".
    public static bool IsSet(JsonElement json, string name, bool otherwise = false) =>
        Member(json, name) switch
        {
            { ValueKind: JsonValueKind.True } => true,
            { ValueKind: JsonValueKind.False } => false,
            { ValueKind: JsonValueKind.String } text when bool.TryParse(ReadString(text), out var value) => value,
            _ => otherwise,
        };

    private static PresenceRefusedException Invalid(string reason) => Refusal.Invalid(reason).ToException();

    private static string ReadString(JsonElement text)
    {
        try
        {
            return text.GetString()!;
        }
        catch (InvalidOperationException)
        {
            throw Invalid("A string contains an unpaired surrogate.");
        }
    }
}
