using System.Globalization;
using System.Text;

namespace PresenceTracker.Protocol.Presences;

/// <summary>A join, update or leave in a topic.</summary>
/// <param name="Presence">The presence that joined or left, or its new state after an update.</param>
/// <param name="Previous">The state before an update; null otherwise.</param>
/// <param name="Reason">Why the presence left. Undefined for joins and updates, so prefer <see cref="LeaveReason"/>.</param>
public readonly record struct PresenceEvent(
    PresenceEventKind Kind,
    Presence Presence,
    Presence? Previous,
    [property: EditorBrowsable(EditorBrowsableState.Never)] LeaveReason Reason
)
{
    // It is null for most events, which keeps the struct small.
    private readonly Extras? _extras;

    /// <summary>Why the presence left; null for joins and updates.</summary>
    public LeaveReason? LeaveReason => Kind == PresenceEventKind.Left ? Reason : null;

    /// <summary>The reason text for <see cref="LeaveReason.Removed"/>, which may be empty. Null otherwise.</summary>
    public string? ReasonText
    {
        get => _extras?.ReasonText;
        init => _extras = Extras.Of(value, _extras?.Id, _extras?.AtTicks ?? 0);
    }

    /// <summary>
    /// An event id that is the same on every node, so that a receiver can drop duplicates. A presence on an unreachable node can leave and
    /// rejoin several times. Handlers that receive each event on only one node get a different id each time.
    /// </summary>
    public string Id
    {
        get =>
            _extras?.Id
            ?? $"{Presence.Ref}-{Kind switch { PresenceEventKind.Joined => "joined", PresenceEventKind.Left => "left", _ => "updated" }}";
        init => _extras = Extras.Of(ReasonText, value, _extras?.AtTicks ?? 0);
    }

    /// <summary>
    /// When the reporting node observed the event, on that node's clock. Handlers that receive each event on only one node get the time of
    /// the fastest clock among their nodes. Use it to order the events of one key. Null in the diffs of a subscription.
    /// </summary>
#pragma warning disable RS0030 // The library sets this time. Nothing here reads a clock.
    public DateTimeOffset? At
    {
        get => _extras is { AtTicks: not 0 and var ticks } ? new DateTimeOffset(ticks, TimeSpan.Zero) : null;
        init => _extras = Extras.Of(ReasonText, _extras?.Id, value?.UtcTicks ?? 0);
    }
#pragma warning restore RS0030

    public static PresenceEvent Joined(Presence presence) => new(PresenceEventKind.Joined, presence, null, default);

    public static PresenceEvent Left(Presence presence, LeaveReason reason) => new(PresenceEventKind.Left, presence, null, reason);

    public static PresenceEvent Updated(Presence previous, Presence presence) =>
        new(PresenceEventKind.Updated, presence, previous, default);

    // Makes ToString print only the members that apply to the kind of event. For example, a join has no leave reason.
#pragma warning disable IDE0051 // The compiler calls it.
    private bool PrintMembers(StringBuilder builder)
#pragma warning restore IDE0051
    {
        builder.Append(CultureInfo.InvariantCulture, $"{nameof(Kind)} = {Kind}, {nameof(Presence)} = {Presence}");
        if (Kind == PresenceEventKind.Left)
        {
            builder.Append(CultureInfo.InvariantCulture, $", {nameof(Reason)} = {Reason}{(ReasonText is null ? "" : $" ({ReasonText})")}");
        }
        else if (Kind == PresenceEventKind.Updated)
        {
            builder.Append(CultureInfo.InvariantCulture, $", {nameof(Previous)} = {Previous}");
        }

        return true;
    }

    private sealed record Extras(string? ReasonText, string? Id, long AtTicks)
    {
        /// <summary>Returns null if no extra is set, so that equal events have equal fields.</summary>
        public static Extras? Of(string? reasonText, string? id, long atTicks) =>
            reasonText is null && id is null && atTicks == 0 ? null : new Extras(reasonText, id, atTicks);
    }
}

/// <summary>The kinds of change to a presence. The numeric values are part of the wire format.</summary>
public enum PresenceEventKind
{
    /// <summary>The presence was added to the topic.</summary>
    Joined = 0,

    /// <summary>The presence was removed from the topic.</summary>
    Left = 1,

    /// <summary>The meta changed. This is one event, not a leave and a join.</summary>
    Updated = 2,
}
