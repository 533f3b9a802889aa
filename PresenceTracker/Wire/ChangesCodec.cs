using System.Runtime.CompilerServices;
using System.Text;
using Google.Protobuf;
using PresenceTracker.Protocol.Logins;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Wire;

/// <summary>
/// Encodes and decodes <see cref="ReplicaChanges"/>, a range of one replica's operations. The enclosing message identifies the replica.
/// </summary>
/// <remarks>
/// A replica is one shard of one node. It numbers its operations, and a presence's (entry's) dot is the number of the one that last wrote
/// it. A removal has its own number (sequence) and the dot that it removes. A delta has the presences and removals of a range. A chunk is
/// part of a snapshot taken at the version <c>AsOf</c>, and has no removals. On the wire, the horizon is the replica's latest version, and
/// a step is the difference from the previous number, as in the ascending series From, To, AsOf, horizon.
/// </remarks>
internal static class ChangesCodec
{
    // The same delta goes to every peer, on different threads. Its encoding is cached for as long as the delta lives.
    private static readonly ConditionalWeakTable<ReplicaChanges, ByteString> EncodedChanges = [];
    private static readonly ConditionalWeakTable<ReplicaChanges, ByteString> BriefChanges = [];

    private static ReadOnlySpan<byte> ConnectionPrefix => "connection:"u8;

    /// <param name="isBrief">Whether the receiver accepts abbreviated refs (version ids) and connection ids.</param>
    public static ByteString Encode(ReplicaChanges changes, bool isBrief) =>
        isBrief
            ? BriefChanges.GetValue(changes, static changes => EncodeUncached(changes, isBrief: true))
            : EncodedChanges.GetValue(changes, static changes => EncodeUncached(changes, isBrief: false));

    public static ReplicaChanges Decode(ReadOnlySpan<byte> message, ReplicaId replica)
    {
        var fields = new FieldIndex(message);
        var from = fields.Number(Schema.Dots.FromFieldNumber);
        var toStep = fields.Number(Schema.Dots.ToStepFieldNumber);
        var asOfStep = fields.Number(Schema.Dots.AsOfStepFieldNumber);
        var horizonStep = fields.Number(Schema.Dots.HorizonStepFieldNumber);
        var isDelta = fields.Flag(Schema.Dots.IsDeltaFieldNumber);
        if (
            toStep > ulong.MaxValue - from
            || asOfStep > ulong.MaxValue - from - toStep
            || horizonStep > ulong.MaxValue - from - toStep - asOfStep
        )
        {
            throw new WireFormatException("a range of dots overflows");
        }

        if (isDelta && asOfStep != 0)
        {
            throw new WireFormatException("a delta ends before the version it shows");
        }

        var to = from + toStep;
        var asOf = to + asOfStep;
        var (dot, sequence) = (from, from);
        uint? since = null;
        var entries = fields.All(Schema.Dots.EntriesFieldNumber, WireLimits.EntriesMax, (in entry) =>
            DecodeEntry(entry, replica, to, ref dot, ref since)
        );
        if (fields.Has(Schema.Dots.InvisibleEntriesFieldNumber))
        {
            (dot, since) = (from, null); // Invisible entries are a separate list, whose steps start over.
            var invisible = fields.All(Schema.Dots.InvisibleEntriesFieldNumber, WireLimits.EntriesMax - entries.Length, (in entry) =>
                DecodeEntry(entry, replica, to, ref dot, ref since, isInvisible: true)
            );
            entries = entries.AddRange(invisible).Sort((left, right) => left.Dot.CompareTo(right.Dot));
        }

        var removals = fields.All(Schema.Dots.RemovalsFieldNumber, WireLimits.RemovalsMax, (in removal) =>
            DecodeRemoval(removal, to, ref sequence)
        );
        if (!isDelta && !removals.IsEmpty)
        {
            throw new WireFormatException("a chunk with removals");
        }

        return new ReplicaChanges(replica, from, to, asOf, asOf + horizonStep, entries, isDelta ? removals : default);
    }

    public static Meta DecodeMeta(ReadOnlySpan<byte> utf8)
    {
        if (utf8.Length > WireLimits.MetaBytesMax)
        {
            throw new WireFormatException($"a meta has {utf8.Length} bytes, more than {WireLimits.MetaBytesMax}");
        }

        return Meta.TryParse(utf8, out _) ?? throw new WireFormatException("a meta is not a valid JSON object");
    }

    private static ByteString EncodeUncached(ReplicaChanges changes, bool isBrief)
    {
        var encoded = new Schema.Dots
        {
            From = changes.From,
            ToStep = changes.To - changes.From,
            AsOfStep = changes.AsOf - changes.To,
            HorizonStep = changes.LatestVersion - changes.AsOf,
            IsDelta = changes.IsDelta,
        };
        Presence? lastVisible = null;
        Presence? lastInvisible = null;
        foreach (var entry in changes.Entries)
        {
            ref var last = ref entry.IsInvisible ? ref lastInvisible : ref lastVisible;
            var entries = entry.IsInvisible ? encoded.InvisibleEntries : encoded.Entries;
            entries.Add(Encode(entry, entry.Dot - (last?.Dot ?? changes.From), last?.SinceUnixSeconds, isBrief));
            last = entry;
        }

        var before = changes.From;
        foreach (var removal in changes.IsDelta ? changes.Removals : [])
        {
            encoded.Removals.Add(Encode(removal, removal.Sequence - before));
            before = removal.Sequence;
        }

        return encoded.ToByteString();
    }

    private static Schema.Removal Encode(Removal removal, ulong step)
    {
        var encoded = new Schema.Removal
        {
            SequenceStep = step,
            Distance = removal.Sequence - removal.Removed,
            Cause = (uint)removal.Cause,
            EndedAt = (ulong)removal.EndTicks,
        };
        if (removal.Cause == RemovalCause.Removed)
        {
            // The cause Removed travels as Untracked, with a reason in RemovedFor.
            encoded.Cause = (uint)RemovalCause.Untracked;
            encoded.RemovedFor = removal.Text ?? "";
        }
        else if (removal.Cause == RemovalCause.Superseded)
        {
            (encoded.Cause, encoded.IsSuperseded) = ((uint)RemovalCause.Replaced, true);
        }

        return encoded;
    }

    /// <param name="step">The difference between this entry's dot and the previous one.</param>
    /// <param name="sinceBefore">The join time of the previous entry; null for the first entry.</param>
    public static Schema.Entry Encode(Presence entry, ulong step, long? sinceBefore = null, bool isBrief = false)
    {
        var encoded = new Schema.Entry
        {
            DotStep = isBrief && step == 1 ? 0 : step, // Protobuf omits a 0, and the decoder reads a missing step as 1.
            Topic = entry.Topic,
            Key = entry.Key,
            Meta = UnsafeByteOperations.UnsafeWrap(entry.MetaUtf8),
            LeaveGraceMs = (uint)entry.LeaveGrace.TotalMilliseconds,
            // Only a lease (a presence that expires unless renewed) has a term, and only a login (a user's session) has a stamp.
            Term = (uint)entry.Term,
            LoginStamp = (ulong)entry.LoginStamp,
        };
        if (entry.Term > 0)
        {
            encoded.Stamps = LeaseFields.Encode(entry.Stamps);
            encoded.Timing = LeaseFields.EncodeTiming(entry);
        }

        if (entry.Attempt is { Client: not 0 } attempt) // Identifies the connection of a client that has an ID.
        {
            var bytes = new byte[ClientAttempt.Bytes];
            attempt.Write(bytes);
            encoded.ClientAttempt = UnsafeByteOperations.UnsafeWrap(bytes);
        }

        if (entry.Place is { IsSet: true } place)
        {
            var bytes = new byte[RoomPlace.Bytes];
            place.Write(bytes);
            encoded.Place = UnsafeByteOperations.UnsafeWrap(bytes);
        }

        // The first join time is relative to the node's incarnation counter, which is about its start time in Unix seconds.
        var sinceStep = unchecked((int)(entry.SinceUnixSeconds - (sinceBefore ?? (long)entry.Node.Incarnation.Counter)));
        if (sinceBefore is null ? entry.SinceUnixSeconds > 0 : sinceStep != 0)
            encoded.SinceStep = sinceStep; // If omitted, the time is the previous entry's, or unknown (0) for the first.

        if (isBrief && entry.OwnerUtf8.Span.StartsWith(ConnectionPrefix))
        {
            encoded.Connection = Encoding.UTF8.GetString(entry.OwnerUtf8.Span[ConnectionPrefix.Length..]);
        }
        else
        {
            encoded.Owner = entry.Owner;
        }

        // A ref from RefSource can be rebuilt from its counter. Any other ref is written in full.
        if (isBrief && RefSource.NumberOf(entry.RefUtf8.Span, entry.Node.Incarnation.ProcessId) is { } number)
        {
            encoded.RefNumber = number;
        }
        else
        {
            encoded.Ref = entry.Ref;
        }

        return encoded;
    }

    /// <param name="dot">On input, the previous entry's dot; on output, this entry's. Likewise <c>since</c>, for the join time.</param>
    public static Presence DecodeEntry(
        in FieldIndex fields,
        ReplicaId replica,
        ulong to,
        ref ulong dot,
        ref uint? since,
        bool isInvisible = false
    )
    {
        var step = fields.OptionalNumber(Schema.Entry.DotStepFieldNumber) ?? 1;
        var topic = fields.Text(Schema.Entry.TopicFieldNumber, WireLimits.TopicBytesMax, "a topic");
        var key = fields.Text(Schema.Entry.KeyFieldNumber, WireLimits.KeyBytesMax, "a key");
        var owner = DecodeOwner(fields, stackalloc byte[WireLimits.OwnerBytesMax]);
        var @ref = DecodeRef(fields, replica.Node, stackalloc byte[RefSource.Length]);
        var meta = fields.Optional(Schema.Entry.MetaFieldNumber, DecodeMeta);
        var graceMax = (int)WireLimits.LeaveGraceMax.TotalMilliseconds;
        var grace = fields.Number(Schema.Entry.LeaveGraceMsFieldNumber, 0, graceMax, "a leave grace in ms");
        var term = fields.Number(Schema.Entry.TermFieldNumber, 0, int.MaxValue, "a term");
        if (fields.Has(Schema.Entry.SinceStepFieldNumber))
        {
            // The 32-bit time wraps around.
            var sinceStep = fields.SignedNumber(Schema.Entry.SinceStepFieldNumber);
            since = unchecked((since ?? (uint)replica.Node.Incarnation.Counter) + (uint)sinceStep);
        }

        var loginStamp = fields.Number(Schema.Entry.LoginStampFieldNumber);
        var attempt = fields.Has(Schema.Entry.ClientAttemptFieldNumber) ? DecodeAttempt(fields) : default;
        if (loginStamp > long.MaxValue || ((loginStamp > 0 || attempt.Client != 0) && term > 0))
            throw new WireFormatException("a login stamp is out of range, or belongs to a lease");

        var (timing, durationStamp) = term > 0 ? LeaseFields.DecodeTiming(new(fields.Bytes(Schema.Entry.TimingFieldNumber))) : default;
        dot = Step(dot, step, to, "the dot of an entry");
        since ??= 0;
        return new Presence(
            replica,
            dot,
            topic.Length > 0 ? topic : throw NamesCodec.Missing("an entry", "topic"),
            key.Length > 0 ? key : throw NamesCodec.Missing("an entry", "key"),
            owner.Length > 0 ? owner : throw NamesCodec.Missing("an entry", "owner"),
            @ref.Length > 0 ? @ref : throw NamesCodec.Missing("an entry", "ref"),
            meta ?? throw NamesCodec.Missing("an entry", "meta"),
            TimeSpan.FromMilliseconds(grace),
            term
        )
        {
            SinceUnixSeconds = since.Value,
            IsInvisible = isInvisible,
            LoginStamp = (long)loginStamp,
            Attempt = attempt,
            Place = fields.Has(Schema.Entry.PlaceFieldNumber) ? DecodePlace(fields.Bytes(Schema.Entry.PlaceFieldNumber), term) : default,
            Stamps = LeaseFields.DecodeStamps(fields.Bytes(Schema.Entry.StampsFieldNumber), durationStamp),
            Timing = timing,
        };
    }

    private static RoomPlace DecodePlace(ReadOnlySpan<byte> bytes, int term) =>
        term == 0 && bytes.Length == RoomPlace.Bytes
            ? RoomPlace.Read(bytes)
            : throw new WireFormatException($"a place in a room does not have {RoomPlace.Bytes} bytes, or belongs to a lease");

    private static ClientAttempt DecodeAttempt(in FieldIndex fields) =>
        fields.Bytes(Schema.Entry.ClientAttemptFieldNumber) is var bytes && bytes.Length == ClientAttempt.Bytes
            ? ClientAttempt.Read(bytes)
            : throw new WireFormatException($"a client attempt has {bytes.Length} bytes instead of {ClientAttempt.Bytes}");

    /// <summary>Reads the owner, or rebuilds it in the buffer from a connection id.</summary>
    private static ReadOnlySpan<byte> DecodeOwner(in FieldIndex fields, Span<byte> buffer)
    {
        var owner = fields.Utf8Text(Schema.Entry.OwnerFieldNumber, WireLimits.OwnerBytesMax, "an owner");
        if (!fields.Has(Schema.Entry.ConnectionFieldNumber))
            return owner;

        var connection = fields.Utf8Text(Schema.Entry.ConnectionFieldNumber, buffer.Length - ConnectionPrefix.Length, "a connection");
        ConnectionPrefix.CopyTo(buffer);
        connection.CopyTo(buffer[ConnectionPrefix.Length..]);
        return buffer[..(ConnectionPrefix.Length + connection.Length)];
    }

    /// <summary>Reads the ref, or rebuilds it in the buffer from its counter.</summary>
    private static ReadOnlySpan<byte> DecodeRef(in FieldIndex fields, NodeId node, Span<byte> buffer)
    {
        var @ref = fields.Utf8Text(Schema.Entry.RefFieldNumber, WireLimits.RefBytesMax, "a ref");
        if (fields.OptionalNumber(Schema.Entry.RefNumberFieldNumber) is not { } number)
            return @ref;
        if (number > RefSource.NumberMax)
            throw new WireFormatException($"the ref number {number} is out of range");

        RefSource.Write(node.Incarnation.ProcessId, number, buffer);
        return buffer;
    }

    private static Removal DecodeRemoval(in FieldIndex fields, ulong to, ref ulong sequence)
    {
        var step = fields.Number(Schema.Removal.SequenceStepFieldNumber);
        var distance = fields.Number(Schema.Removal.DistanceFieldNumber);
        var cause = (RemovalCause)
            fields.Number(Schema.Removal.CauseFieldNumber, 0, (int)RemovalCause.LeaseExpired, "the cause of a removal");
        var text = fields.OptionalText(Schema.Removal.RemovedForFieldNumber, WireLimits.RemovalTextBytesMax, "the reason of a removal");
        var endedAt = LeaseFields.Stamp(fields, Schema.Removal.EndedAtFieldNumber);
        if (fields.Flag(Schema.Removal.IsSupersededFieldNumber) && cause == RemovalCause.Replaced)
            cause = RemovalCause.Superseded;

        sequence = Step(sequence, step, to, "the sequence of a removal");
        if (distance == 0 || distance >= sequence)
        {
            throw new WireFormatException("a removed dot is not below its removal");
        }

        // A removal reason is invalid for an update, because the presence continues.
        return text is null || cause != RemovalCause.Updated
            ? new Removal(sequence, sequence - distance, text is null ? cause : RemovalCause.Removed)
            {
                Text = text,
                EndTicks = endedAt.Ticks,
            }
            : throw new WireFormatException("an update that ends a presence");
    }

    private static ulong Step(ulong before, ulong step, ulong to, string what) =>
        step > 0 && step <= to - before ? before + step : throw new WireFormatException($"{what} is out of order or out of range");
}
