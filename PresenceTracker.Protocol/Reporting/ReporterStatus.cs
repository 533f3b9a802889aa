#pragma warning disable RS0030 // Release 0.2.0 writes these times as ISO 8601. They are only converted here; no clock is read.
using System.Buffers;
using System.Text.Json;

namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// What a reporter (a node that sends presence events to a shared webhook or handler, the receiver) publishes about itself, as the meta of
/// a presence. Reporters divide the topics among themselves and keep copies of each other's events. When one crashes or stops, the others
/// read its last status to decide what to resend, or whether a reset is needed: the receiver discards its state, and gets a join for every
/// presence. Times are Unix milliseconds.
/// </summary>
/// <param name="BehindSeconds">An upper bound of the age of its oldest undelivered event; 0 if it keeps up, null while it is new.</param>
/// <param name="StartedAt">When it began to report. Null for release 0.2.0.</param>
/// <param name="ResetBefore">When it planned a reset. Null if there is none, or the joins that follow it have been delivered.</param>
/// <param name="IsRepairing">Whether the receiver may need corrections that only this reporter knows, as after a partition.</param>
internal sealed record ReporterStatus(long? BehindSeconds, long? StartedAt, long? ResetBefore, bool IsRepairing)
{
    /// <summary>A counter that reporters raise in lockstep, to learn that the others have received their changes. Null for 0.2.0.</summary>
    public long? Round { get; init; }

    /// <summary>A checksum of the reporters and cluster members that it knows. If all are equal, they assign topics alike.</summary>
    public ulong? View { get; init; }

    /// <summary>Whether it is about to stop, so that <see cref="BehindSeconds"/> is precise to a second.</summary>
    public bool IsStopping { get; init; }

    /// <summary>Whether its queue is full, so that it sends only net changes, which omit users who came and went in between.</summary>
    public bool IsCoalescing { get; init; }

    /// <summary>Only while stopping, since 0.4.0: hashes of changes that it reported, but that other nodes may not have received.</summary>
    public string? Unstable { get; init; }

    /// <summary>Its clock when it wrote this status. Reporters with slower clocks catch up to it. Null before release 0.4.0.</summary>
    public long? Clock { get; init; }

    /// <returns>Null for a node of release 0.2.0 that has not started reporting yet.</returns>
    public static ReporterStatus? Read(Meta meta)
    {
        using var document = JsonDocument.Parse(meta.Utf8);
        var root = document.RootElement;
        if (TimeOf("beginsAt") is not null)
            return null;

        var behind =
            Field("behindSeconds") is { ValueKind: JsonValueKind.Number } number && number.TryGetInt32(out var seconds)
                ? seconds
                : (long?)null;
        return new ReporterStatus(behind, TimeOf("startedAt"), TimeOf("resetBefore"), Field("repairing").ValueKind == JsonValueKind.True)
        {
            Round = Field("round") is { ValueKind: JsonValueKind.Number } count && count.TryGetInt64(out var round) ? round : null,
            View = Field("view") is { ValueKind: JsonValueKind.Number } sum && sum.TryGetUInt64(out var view) ? view : null,
            Clock = TimeOf("clock"),
            Unstable = Field("unstable") is { ValueKind: JsonValueKind.String } unstable ? unstable.GetString() : null,
            IsCoalescing = Field("coalescing").ValueKind == JsonValueKind.True,
            IsStopping = Field("stopping").ValueKind == JsonValueKind.True,
        };

        JsonElement Field(string name) => root.TryGetProperty(name, out var value) ? value : default;

        long? TimeOf(string name) =>
            Field(name) is { ValueKind: JsonValueKind.String } text && text.TryGetDateTimeOffset(out var time)
                ? time.ToUnixTimeMilliseconds()
                : null;
    }

    public Meta ToMeta()
    {
        var text = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(text))
        {
            json.WriteStartObject();
            if (BehindSeconds is { } behind)
                json.WriteNumber("behindSeconds", behind);
            if (StartedAt is { } started)
                json.WriteString("startedAt", DateTimeOffset.FromUnixTimeMilliseconds(started));
            if (ResetBefore is { } reset)
                json.WriteString("resetBefore", DateTimeOffset.FromUnixTimeMilliseconds(reset));
            if (IsRepairing)
                json.WriteBoolean("repairing", true);
            if (IsCoalescing)
                json.WriteBoolean("coalescing", true);
            if (IsStopping)
                json.WriteBoolean("stopping", true);
            if (Unstable is not null)
                json.WriteString("unstable", Unstable);
            if (Clock is { } clock)
                json.WriteString("clock", DateTimeOffset.FromUnixTimeMilliseconds(clock));
            if (Round is { } round)
                json.WriteNumber("round", round);
            if (View is { } view)
                json.WriteNumber("view", view);
            json.WriteEndObject();
        }

        return Meta.Of(text.WrittenSpan.ToArray());
    }
}
