using System.Buffers.Binary;
using System.Text;
using System.Text.Json;
using PresenceTracker.Protocol.Logins;

namespace PresenceTracker.Protocol.Presences;

/// <summary>
/// One entry in a topic, identified by topic, key and owner, with its meta. Immutable: an update creates a new instance with a new
/// <see cref="Ref"/>.
/// </summary>
public sealed class Presence
{
    // Field tags, lengths, Dot, LeaveGrace and Term on the wire, rounded up: see presence.proto.
    private const int EncodedOverheadBytes = 48;

    private const int LeaseBytes = LeaseStamps.Bytes + LeaseTiming.Bytes;

    // What a lease's timing and the stamp of its duration can take on the wire, beyond their size here.
    private const int EncodedLeaseOverheadBytes = 12;

    // Bits of the marker in _text, which say whether a LoginStamp, a Place and an Attempt follow it.
    private const int StampFlag = 1;
    private const int AttemptFlag = 2;
    private const int PlaceFlag = 4;

    // Layout: ref, owner, [int term or marker], [Stamps, Timing], [LoginStamp], [Place], [Attempt], meta. Text is UTF-8. A positive int is
    // a lease's Term. A lease has no login or place, so a negative int can be the marker: the negated flags above. There may
    // be millions of presences, so each has one array of its own: three objects would take twice the memory, and a field for the rare term
    // would cost every presence 8 bytes.
    private readonly byte[] _text;
    private readonly int _leaveGraceMilliseconds;
    private readonly uint _sinceUnixSeconds;

    // The length of the owner, or its complement if the presence is invisible.
    private readonly short _ownerBytesAndInvisibleFlag;

    // The length of the ref, or its complement if there is a term or marker. A separate flag would cost every presence 8 bytes too.
    private readonly short _refBytesAndTermFlag;

    private JsonSerializerOptions? _jsonOptions;

    internal Presence(ReplicaId replica, ulong dot, PresenceId id, string @ref, Meta meta, TimeSpan leaveGrace, int term = 0)
        : this(replica, dot, id.Topic, id.Key, Utf8Length(@ref), Utf8Length(id.Owner), meta, leaveGrace, term)
    {
        Encoding.UTF8.GetBytes(@ref, _text);
        Encoding.UTF8.GetBytes(id.Owner, _text.AsSpan(RefBytes));
    }

    /// <summary>Like the other constructor, but takes the ref and the owner in UTF-8.</summary>
    internal Presence(
        ReplicaId replica,
        ulong dot,
        string topic,
        string key,
        ReadOnlySpan<byte> owner,
        ReadOnlySpan<byte> @ref,
        Meta meta,
        TimeSpan leaveGrace,
        int term
    )
        : this(replica, dot, topic, key, @ref.Length, owner.Length, meta, leaveGrace, term)
    {
        @ref.CopyTo(_text);
        owner.CopyTo(_text.AsSpan(RefBytes));
    }

    private Presence(
        ReplicaId replica,
        ulong dot,
        string topic,
        string key,
        int refBytes,
        int ownerBytes,
        Meta meta,
        TimeSpan leaveGrace,
        int term
    )
    {
        Replica = replica;
        Dot = dot;
        Topic = topic;
        Key = key;
        KeyHash = StringComparer.Ordinal.GetHashCode(key);
        _leaveGraceMilliseconds = checked((int)leaveGrace.TotalMilliseconds);
        _refBytesAndTermFlag = checked((short)(term == 0 ? refBytes : ~refBytes));
        _ownerBytesAndInvisibleFlag = checked((short)ownerBytes);
        _text = new byte[TermStart + TermBytes + (term > 0 ? LeaseBytes : 0) + meta.Utf8.Length];
        if (term != 0)
            BinaryPrimitives.WriteInt32LittleEndian(_text.AsSpan(TermStart), term);
        meta.Utf8.Span.CopyTo(_text.AsSpan(MetaStart));
    }

    /// <summary>The replica (one run of one shard on one node) that wrote the presence.</summary>
    internal ReplicaId Replica { get; }

    /// <summary>The replica's sequence number of the operation that tracked or last updated the presence.</summary>
    internal ulong Dot { get; }

    /// <summary>The topic that contains the presence, such as a chat room.</summary>
    public string Topic { get; private set; }

    /// <summary>The key that the presence is listed under, usually a user id.</summary>
    public string Key { get; private set; }

    /// <summary>
    /// The hash of <see cref="Key"/> by <see cref="StringComparer.Ordinal"/>, which differs in each process. It is stored for tables that
    /// find presences by key, because the strings are not in the CPU cache when such a table grows.
    /// </summary>
    internal int KeyHash { get; }

    /// <summary>The id of the presence's owner, in the form <c>kind:name</c>. Each call allocates a new string.</summary>
    public string Owner => Encoding.UTF8.GetString(OwnerUtf8.Span);

    /// <summary><see cref="Owner"/> as it is stored, in UTF-8.</summary>
    internal ReadOnlyMemory<byte> OwnerUtf8 => _text.AsMemory(RefBytes, OwnerBytes);

    /// <summary>
    /// A short, printable, unique id, which Phoenix clients see as <c>phx_ref</c>. Each track and update creates a new ref, and a shard
    /// restart preserves it. Each call allocates a new string.
    /// </summary>
    public string Ref => Encoding.UTF8.GetString(RefUtf8.Span);

    /// <summary><see cref="Ref"/> as it is stored, in UTF-8.</summary>
    internal ReadOnlyMemory<byte> RefUtf8 => _text.AsMemory(0, RefBytes);

    /// <inheritdoc cref="RefUtf8"/>
    internal ReadOnlySpan<byte> RefSpan => _text.AsSpan(0, RefBytes);

    /// <summary>The meta. Each call allocates a new object, but does not copy the text.</summary>
    public Meta Meta => Meta.Of(MetaUtf8, _jsonOptions);

    /// <summary><see cref="Meta"/> as it is stored, without an allocation.</summary>
    internal ReadOnlyMemory<byte> MetaUtf8 => _text.AsMemory(MetaStart);

    /// <inheritdoc cref="MetaUtf8"/>
    internal ReadOnlySpan<byte> MetaSpan => _text.AsSpan(MetaStart);

    /// <summary>
    /// How long the presence stays listed after its connection or its node is lost, in whole milliseconds. Zero for most owners.
    /// </summary>
    public TimeSpan LeaveGrace => TimeSpan.FromMilliseconds(_leaveGraceMilliseconds);

    /// <summary>
    /// The term of a lease, as in Raft: it starts at 1 and rises with each takeover. 0 for other owners, which never move to another node.
    /// </summary>
    internal int Term => Math.Max(0, TermOrMarker);

    /// <summary>
    /// Orders the sessions of a key: all presences of one login have the same stamp, and a newer login has a higher one. 0 if the presence
    /// does not belong to a login.
    /// </summary>
    internal long LoginStamp
    {
        get => Has(StampFlag) ? BinaryPrimitives.ReadInt64LittleEndian(_text.AsSpan(TermStart + sizeof(int))) : 0;
        init
        {
            if (value == 0)
                return;

            _text = TextWithLogin(value, Place, Attempt);
            _refBytesAndTermFlag = (short)~RefBytes;
        }
    }

    /// <summary>The connection that tracked the presence, if its client has an ID. It must not be sent to clients.</summary>
    internal ClientAttempt Attempt
    {
        get => Has(AttemptFlag) ? ClientAttempt.Read(_text.AsSpan(MetaStart - ClientAttempt.Bytes)) : default;
        init
        {
            if (value.Client == 0)
                return;

            _text = TextWithLogin(LoginStamp, Place, value);
            _refBytesAndTermFlag = (short)~RefBytes;
        }
    }

    /// <summary>
    /// When the presence was tracked, in Unix seconds on its node's clock. An update does not change it. 0 if it is unknown.
    /// </summary>
    public long SinceUnixSeconds
    {
        get => _sinceUnixSeconds;
        init => _sinceUnixSeconds = (uint)Math.Clamp(value, 0, uint.MaxValue);
    }

    /// <summary>
    /// Whether the presence appears offline. Only reads that ask for invisible presences, such as <c>ListInvisible</c>, return it.
    /// </summary>
    public bool IsInvisible
    {
        get => _ownerBytesAndInvisibleFlag < 0;
        init => _ownerBytesAndInvisibleFlag = (short)(value ? ~OwnerBytes : OwnerBytes);
    }

    /// <summary>The node that holds the presence.</summary>
    public NodeId Node => Replica.Node;

    internal PresenceId Id => new(Topic, Key, Owner);

    /// <summary>For a lease, lower bounds of its holder's stamps. Later writes that changed nothing are not included.</summary>
    internal LeaseStamps Stamps
    {
        get => Term > 0 ? LeaseStamps.Read(_text.AsSpan(TermStart + sizeof(int))) : default;
        init
        {
            if (Term > 0)
                value.Write(_text.AsSpan(TermStart + sizeof(int)));
        }
    }

    /// <summary>The default for a presence that is not a lease.</summary>
    internal LeaseTiming Timing
    {
        get => Term > 0 ? LeaseTiming.Read(_text.AsSpan(TermStart + sizeof(int) + LeaseStamps.Bytes)) : default;
        init
        {
            if (Term > 0)
                value.Write(_text.AsSpan(TermStart + sizeof(int) + LeaseStamps.Bytes));
        }
    }

    /// <summary>
    /// When a presence that is not a lease began, to order it against removals. Only its own node knows it. It is the time on the lease
    /// clock since that node's start, which takes half the memory of a stamp.
    /// </summary>
    internal TimeSpan TrackedAt { get; set; }

    /// <summary>The place of a room's member. It is not part of the meta, so clients do not see it and an update keeps it.</summary>
    internal RoomPlace Place
    {
        get => Has(PlaceFlag) ? RoomPlace.Read(_text.AsSpan(TermStart + sizeof(int) + (Has(StampFlag) ? sizeof(long) : 0))) : default;
        init
        {
            if (!value.IsSet)
                return;

            _text = TextWithLogin(LoginStamp, value, Attempt);
            _refBytesAndTermFlag = (short)~RefBytes;
        }
    }

    /// <summary>An upper bound of the bytes that this presence takes in a message.</summary>
    internal int EncodedBytesMax =>
        EncodedOverheadBytes
        + Utf8Length(Topic)
        + Utf8Length(Key)
        + _text.Length
        + (Term > 0 ? EncodedLeaseOverheadBytes : 0)
        - (Has(AttemptFlag | PlaceFlag) || Term > 0 ? 0 : TermBytes);

    private int RefBytes => _refBytesAndTermFlag < 0 ? ~_refBytesAndTermFlag : _refBytesAndTermFlag;

    private int OwnerBytes => IsInvisible ? ~_ownerBytesAndInvisibleFlag : _ownerBytesAndInvisibleFlag;

    private int TermOrMarker => _refBytesAndTermFlag < 0 ? BinaryPrimitives.ReadInt32LittleEndian(_text.AsSpan(TermStart)) : 0;

    private int TermBytes => _refBytesAndTermFlag < 0 ? sizeof(int) : 0;

    private int TermStart => RefBytes + OwnerBytes;

    private int LoginBytes =>
        (Has(StampFlag) ? sizeof(long) : 0) + (Has(PlaceFlag) ? RoomPlace.Bytes : 0) + (Has(AttemptFlag) ? ClientAttempt.Bytes : 0);

    private int MetaStart => _refBytesAndTermFlag >= 0 ? TermStart : TermStart + sizeof(int) + (Term > 0 ? LeaseBytes : LoginBytes);

    /// <summary>Returns whether <paramref name="owner"/> equals <see cref="Owner"/>.</summary>
    public bool IsOwnedBy(string owner) =>
        Ascii.Equals(OwnerUtf8.Span, owner)
        // Non-ASCII text has more bytes than characters.
        || (OwnerUtf8.Length > owner.Length && Owner == owner);

    /// <summary>
    /// Whether this presence is newer than another presence of the same lease. The higher term wins. With equal terms the higher node wins,
    /// so that two nodes that took the lease over at the same time agree.
    /// </summary>
    internal bool IsNewerThan(Presence other) => Term != other.Term ? Term > other.Term : Node.CompareTo(other.Node) > 0;

    /// <summary>Sets the options that deserialize <see cref="Meta"/>. The tracker calls it before readers can see the presence.</summary>
    internal void UseJsonOptions(JsonSerializerOptions? options) => _jsonOptions = options;

    public override string ToString() => $"{Topic}/{Key} ({Owner}) {Ref} @{Replica}:{Dot}";

    /// <summary>Whether both are the same (topic, key, owner).</summary>
    internal bool HasSameId(Presence other) =>
        Topic == other.Topic && Key == other.Key && OwnerUtf8.Span.SequenceEqual(other.OwnerUtf8.Span);

    internal bool HasSameRef(Presence other) => RefUtf8.Span.SequenceEqual(other.RefUtf8.Span);

    /// <summary>
    /// Whether both presences look the same to readers. A restarted shard renumbers its presences, but changes nothing that a reader sees.
    /// </summary>
    internal bool LooksSameToReaders(Presence other) => HasSameRef(other) && HasSameId(other) && Meta.StructurallyEquals(other.Meta);

    /// <summary>
    /// Replaces the topic and key with equal shared strings, so that each topic, and each key in it, is in memory only once.
    /// </summary>
    internal void ShareNames(string topic, string key)
    {
        Topic = topic;
        Key = key;
    }

    private static int Utf8Length(string text) => Encoding.UTF8.GetByteCount(text);

    private bool Has(int flag) => TermOrMarker is < 0 and var marker && (-marker & flag) != 0;

    private byte[] TextWithLogin(long stamp, RoomPlace place, ClientAttempt attempt)
    {
        Span<byte> login = stackalloc byte[sizeof(int) + sizeof(long) + RoomPlace.Bytes + ClientAttempt.Bytes];
        var (flags, length) = (0, sizeof(int));
        if (stamp != 0)
        {
            BinaryPrimitives.WriteInt64LittleEndian(login[length..], stamp);
            (flags, length) = (StampFlag, length + sizeof(long));
        }

        if (place.IsSet)
        {
            place.Write(login[length..]);
            (flags, length) = (flags | PlaceFlag, length + RoomPlace.Bytes);
        }

        if (attempt.Client != 0)
        {
            attempt.Write(login[length..]);
            (flags, length) = (flags | AttemptFlag, length + ClientAttempt.Bytes);
        }

        BinaryPrimitives.WriteInt32LittleEndian(login, -flags);
        return [.. _text.AsSpan(0, TermStart), .. login[..length], .. _text.AsSpan(MetaStart)];
    }
}
