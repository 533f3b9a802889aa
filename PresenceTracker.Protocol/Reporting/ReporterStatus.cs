#pragma warning disable RS0030 // The meta has these times as ISO 8601. They are only converted here; no clock is read.
using System.Buffers;
using System.Text.Json;

namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// What a reporter (a node that sends presence events to a shared webhook or handler, the receiver) publishes about itself, as the meta of
/// a presence. Reporters divide the topics among themselves and keep copies of each other's events. When one crashes or stops, the others
/// read its last status to decide what to resend, or whether a reset is needed: the receiver discards its state, and gets a join for every
/// presence. Times are Unix milliseconds. The JSON is part of the wire contract.
/// </summary>
internal sealed record ReporterStatus
{
    /// <summary>When it began to report.</summary>
    public long StartedAt { get; init; }

    /// <summary>Its clock when it wrote this status. Reporters with slower clocks catch up to it.</summary>
    public long Clock { get; init; }

    /// <summary>A counter that reporters raise in lockstep, to learn that the others have received their changes.</summary>
    public long Round { get; init; }

    /// <summary>A checksum of the reporters and cluster members that it knows. If all are equal, they assign topics alike.</summary>
    public ulong View { get; init; }

    /// <summary>An upper bound of the age of its oldest undelivered event; 0 if it keeps up.</summary>
    public long BehindSeconds { get; init; }

    /// <summary>Whether it has just started, so it is not returning from a partition. The JSON then omits <c>behindSeconds</c>.</summary>
    public bool IsNew { get; init; }

    /// <summary>When it planned a reset. Null if there is none, or the joins that follow it have been delivered.</summary>
    public long? ResetPendingSince { get; init; }

    /// <summary>Whether the receiver may need corrections that only this reporter knows, as after a partition.</summary>
    public bool IsRepairing { get; init; }

    /// <summary>Whether its queue is full, so that it sends only net changes, which omit users who came and went in between.</summary>
    public bool IsCoalescing { get; init; }

    /// <summary>Its stop notice: whether it is about to stop. <see cref="BehindSeconds"/> is then precise to a second.</summary>
    public bool IsStopping { get; init; }

    /// <summary>Only while stopping: hashes of changes that it reported, but that other nodes may not have received.</summary>
    public string? Unstable { get; init; }

    /// <returns>Null if the meta lacks a field that every status has.</returns>
    public static ReporterStatus? Read(Meta meta)
    {
        using var document = JsonDocument.Parse(meta.Utf8);
        var root = document.RootElement;
        if (
            TimeOf("startedAt") is not { } startedAt
            || TimeOf("clock") is not { } clock
            || Field("round", JsonValueKind.Number)?.TryGetInt64(out var round) is not true
            || Field("view", JsonValueKind.Number)?.TryGetUInt64(out var view) is not true
        )
        {
            return null;
        }

        int? behind = Field("behindSeconds", JsonValueKind.Number)?.TryGetInt32(out var seconds) is true ? seconds : null;
        return new ReporterStatus
        {
            StartedAt = startedAt,
            Clock = clock,
            Round = round,
            View = view,
            BehindSeconds = behind ?? 0,
            IsNew = behind is null,
            ResetPendingSince = TimeOf("resetBefore"),
            IsRepairing = Field("repairing", JsonValueKind.True) is not null,
            IsCoalescing = Field("coalescing", JsonValueKind.True) is not null,
            IsStopping = Field("stopping", JsonValueKind.True) is not null,
            Unstable = Field("unstable", JsonValueKind.String)?.GetString(),
        };

        JsonElement? Field(string name, JsonValueKind kind) =>
            root.TryGetProperty(name, out var value) && value.ValueKind == kind ? value : null;

        long? TimeOf(string name) =>
            Field(name, JsonValueKind.String)?.TryGetDateTimeOffset(out var time) is true ? time.ToUnixTimeMilliseconds() : null;
    }

    public Meta ToMeta()
    {
        var text = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(text))
        {
            json.WriteStartObject();
            if (!IsNew)
                json.WriteNumber("behindSeconds", BehindSeconds);
            json.WriteString("startedAt", DateTimeOffset.FromUnixTimeMilliseconds(StartedAt));
            if (ResetPendingSince is { } reset)
                json.WriteString("resetBefore", DateTimeOffset.FromUnixTimeMilliseconds(reset));
            if (IsRepairing)
                json.WriteBoolean("repairing", true);
            if (IsCoalescing)
                json.WriteBoolean("coalescing", true);
            if (IsStopping)
                json.WriteBoolean("stopping", true);
            if (Unstable is not null)
                json.WriteString("unstable", Unstable);
            json.WriteString("clock", DateTimeOffset.FromUnixTimeMilliseconds(Clock));
            json.WriteNumber("round", Round);
            json.WriteNumber("view", View);
            json.WriteEndObject();
        }

        return Meta.Of(text.WrittenSpan.ToArray());
    }
}
