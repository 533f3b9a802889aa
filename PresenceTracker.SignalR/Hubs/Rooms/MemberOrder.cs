using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.Json;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>
/// A member's place in its room, stored as the last field of its presence's meta: <c>"presence_order":[joinedAt,revision]</c>. The
/// presence's own join time would not do, because it has whole seconds, and a page reload replaces it.
/// </summary>
/// <param name="JoinedAt">In Unix milliseconds, or later to follow the members that were listed then.</param>
/// <param name="Revision">Orders the metas of a user's connections. It rises when another connection writes than the one before.</param>
internal readonly record struct MemberOrder(long JoinedAt, long Revision)
{
    // Server code and nodes without rooms can write any meta, so the values are bounded.
    private const long JoinedAtMax = 99_999_999_999_999;
    private const long RevisionMax = 999_999_999;

    public static MemberOrder Longest => new(JoinedAtMax, RevisionMax);

    private static ReadOnlySpan<byte> FieldStart => "\"presence_order\":["u8;

    private static ReadOnlySpan<byte> Whitespace => " \t\r\n"u8;

    /// <summary>A presence that other code has tracked has no such field. It is the last of its second, and its meta loses.</summary>
    public static MemberOrder Of(Presence presence) =>
        Find(presence.MetaUtf8.Span, out var order) < 0 ? new((presence.SinceUnixSeconds * 1000) + 999, Revision: -1) : order;

    /// <exception cref="PresenceRefusedException">The meta has the field, with which its sender would choose its own place.</exception>
    public static void CheckAbsentFrom(Meta meta)
    {
        using var json = JsonDocument.Parse(meta.Utf8);
        if (json.RootElement.TryGetProperty("presence_order"u8, out _))
        {
            throw new PresenceRefusedException(
                "The meta field 'presence_order' is reserved in a room. Remove or rename it.",
                PresenceErrorCode.InvalidMeta
            );
        }
    }

    public static Meta RemoveFrom(Meta meta) =>
        Find(meta.Utf8.Span, out _) is > 0 and var start
            ? Meta.Of((byte[])[.. meta.Utf8.Span[..start].TrimEnd((byte)','), (byte)'}'], meta.JsonOptions)
            : meta;

    public Meta AddTo(Meta meta)
    {
        var fields = meta.Utf8.Span.TrimEnd(Whitespace)[..^1].TrimEnd(Whitespace);
        var comma = fields[^1] == '{' ? default : ","u8;
        var numbers = string.Create(
            CultureInfo.InvariantCulture,
            $"{Math.Min(JoinedAt, JoinedAtMax)},{Math.Min(Revision, RevisionMax)}]}}"
        );
        return Meta.Of((byte[])[.. fields, .. comma, .. FieldStart, .. Encoding.ASCII.GetBytes(numbers)], meta.JsonOptions);
    }

    /// <returns>The offset of the field; negative if the meta does not end with it.</returns>
    private static int Find(ReadOnlySpan<byte> json, out MemberOrder order)
    {
        order = default;
        var start = json.LastIndexOf(FieldStart);
        if (start < 0 || json[start - 1] is not ((byte)',' or (byte)'{'))
            return -1;

        var rest = json[(start + FieldStart.Length)..];
        if (
            !TryTake(ref rest, JoinedAtMax, ',', out var joinedAt)
            || !TryTake(ref rest, RevisionMax, ']', out var revision)
            || rest.Length != 1
        )
            return -1;

        order = new(joinedAt, revision);
        return start;
    }

    private static bool TryTake(ref ReadOnlySpan<byte> text, long max, char next, out long number)
    {
        if (!Utf8Parser.TryParse(text, out number, out var length) || number < 0 || number > max || text[length] != next)
            return false;

        text = text[(length + 1)..];
        return true;
    }
}
