using System.Collections.Frozen;

namespace PresenceTracker.SignalR.Phoenix;

/// <summary>
/// Keys that match a property name inherited by every JavaScript object. phoenix.js before 1.8.9, and supabase-js before it adopted that
/// version's lists, look keys up in plain objects. For these keys they find a function and throw, so no presences are listed.
/// </summary>
internal static class PrototypeNames
{
    // A zero-width space, so that the escaped key looks unchanged when displayed.
    private const char EscapeSuffix = '\u200B';

    // __proto__ is omitted, because the tracker rejects it as a key.
    private static readonly FrozenSet<string>.AlternateLookup<ReadOnlySpan<char>> Names = FrozenSet
        .ToFrozenSet([
            "constructor",
            "hasOwnProperty",
            "isPrototypeOf",
            "propertyIsEnumerable",
            "toLocaleString",
            "toString",
            "valueOf",
            "__defineGetter__",
            "__defineSetter__",
            "__lookupGetter__",
            "__lookupSetter__",
        ])
        .GetAlternateLookup<ReadOnlySpan<char>>();

    /// <summary>Whether the key is sent to Phoenix clients under a different name.</summary>
    public static bool NeedsEscaping(string key) => Names.Contains(key.AsSpan().TrimEnd(EscapeSuffix));

    /// <summary>
    /// The key as sent to Phoenix clients. An affected key gets a zero-width space appended, even if it already ends in one, so no two keys
    /// collide.
    /// </summary>
    public static string Escape(string key) => NeedsEscaping(key) ? key + EscapeSuffix : key;
}
