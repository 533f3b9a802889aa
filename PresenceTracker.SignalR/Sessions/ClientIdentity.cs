using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using PresenceTracker.Protocol.Identity;
using PresenceTracker.Protocol.Logins;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// The <c>ID.ATTEMPT.PLACE</c> that a client sends, so that the server can tell its reconnect from a second device. ID is random and lasts
/// while the client runs, and ATTEMPT rises with each connection attempt. PLACE records when the client logged in as each key (user): a
/// limit on a key's logins closes the oldest, so a reconnect must keep its login time. The server builds it with <see cref="WithPlaceOf"/>,
/// the client echoes it on its next connection, and <see cref="ClaimFor"/> reads it. See "Client IDs" in docs/reference/hub-protocol.md.
/// </summary>
/// <param name="Endpoint">A hash of the hub and its route. A client can have one connection to each.</param>
/// <param name="Place">Per key, newest first: 8 hex digits of a hash of ID, user and key (tag), and 16 of the login's time (stamp).</param>
internal sealed record ClientIdentity(string Id, uint Endpoint, int? Attempt, string Place)
{
    private const int IdLengthMin = 16;
    private const int IdLengthMax = 64;
    private const int PlaceLengthMax = 256;
    private const int TagLength = 8;
    private const int EntryLength = TagLength + 16;

    private static readonly SearchValues<char> Alphabet = SearchValues.Create(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-"
    );

    private IEnumerable<string> Entries =>
        Place.Chunk(EntryLength).Where(entry => entry.Length == EntryLength).Select(entry => new string(entry));

    /// <exception cref="PresenceRefusedException">The text is malformed.</exception>
    public static ClientIdentity Parse(string text, string endpoint)
    {
        var parts = text.Split('.', 3);
        if (parts[0].Length is < IdLengthMin or > IdLengthMax || parts[0].AsSpan().ContainsAnyExcept(Alphabet))
            throw Invalid("client ID", parts[0], $"{IdLengthMin} to {IdLengthMax} letters, digits, '-' or '_', for example a random UUID");

        int? attempt =
            parts.Length == 1 ? null
            : int.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number
            : throw Invalid("attempt number", parts[1], $"an integer from 0 to {int.MaxValue}");
        var place = parts.Length == 3 ? parts[2] : "";
        return place.Length > PlaceLengthMax || place.AsSpan().ContainsAnyExcept(Alphabet)
            ? throw Invalid("login place", place, "the value of the last presence_login event")
            : new(parts[0], unchecked((uint)StableHash.Of(endpoint)), attempt, place);
    }

    /// <summary>Identifies this connection for one key. SHA-256 keeps a user who learns another's ID from forging the same hash.</summary>
    public LoginClaim ClaimFor(string? userId, string key)
    {
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes($"{Id}.{userId?.Length}.{userId}{key}"));
        // The hash is made odd and the attempt starts at 1, because 0 means that the client has no ID, or does not number its attempts.
        var attempt = new ClientAttempt(BinaryPrimitives.ReadUInt64LittleEndian(hash) | 1, Endpoint, ((uint?)Attempt + 1) ?? 0);
        return new(attempt, Place.Length == 0 ? 0 : StampOf(TagOf(attempt)));
    }

    public ClientIdentity WithPlaceOf(LoginId login)
    {
        var tag = TagOf(login.Attempt);
        var others = Entries.Where(entry => !entry.StartsWith(tag, StringComparison.Ordinal));
        return this with { Place = string.Concat(others.Prepend($"{tag}{login.Stamp:x16}").Take(PlaceLengthMax / EntryLength)) };
    }

    private static string TagOf(ClientAttempt attempt) => $"{attempt.Client >> 32:x8}";

    private static PresenceRefusedException Invalid(string name, string value, string expected) =>
        Refusal.Invalid($"Invalid {name} '{Excerpt.Of(value)}'. Expected {expected}.").ToException();

    // The place may belong to another key or user. The login is then a new one.
    private long StampOf(string tag) =>
        Entries.FirstOrDefault(entry => entry.StartsWith(tag, StringComparison.Ordinal)) is { } found
        && long.TryParse(found.AsSpan(TagLength), NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var stamp)
            ? stamp
            : 0;
}
