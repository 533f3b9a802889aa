using System.Runtime.InteropServices;
using System.Security.Claims;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;
using PresenceTracker.SignalR.Configuration;
using PresenceTracker.SignalR.Phoenix;

namespace PresenceTracker.SignalR.Access;

/// <summary>
/// Sets the fields <c>name</c> and <c>avatar</c> of a meta from the user's claims. A user usually cannot change a claim, so one that is too
/// large is left out instead of failing the join. Thread-safe.
/// </summary>
internal sealed partial class ProfileWriter(Tracker tracker, ILogger<ProfileFields> logger)
{
    private const string NameField = "name";
    private const string AvatarField = "avatar";

    private readonly LogThrottle _logThrottle = new(tracker.SystemClock);

    private int MetaBytesMax => tracker.Settings.MetaBytesMax;

    public Meta Apply(ProfileFields profile, ClaimsPrincipal? user, Meta meta)
    {
        if ((profile.Name ?? profile.Avatar) is null || user?.Identities.Any(identity => identity.IsAuthenticated) != true)
            return meta;

        // The client's fields are copied as bytes, because a JSON writer would escape their text and can make it six times as large.
        List<byte> json = [(byte)'{'];
        using var sent = JsonDocument.Parse(meta.Utf8);
        foreach (var field in sent.RootElement.EnumerateObject())
        {
            // Readers that ignore case could otherwise pick a client's "NAME".
            if ((profile.Name is null || !Is(field, NameField)) && (profile.Avatar is null || !Is(field, AvatarField)))
                Append(
                    json,
                    [(byte)'"', .. JsonMarshal.GetRawUtf8PropertyName(field), .. "\":"u8, .. JsonMarshal.GetRawUtf8Value(field.Value)]
                );
        }

        // The name never yields to the client's fields, or a client could pad its meta to get rid of it.
        AppendIfItFits(json, NameField, profile.Name?.Invoke(user), MetaBytesMax - "{}".Length);
        var room = MetaBytesMax - json.Count - ",}".Length;
        AppendIfItFits(json, AvatarField, profile.Avatar?.Invoke(user), Math.Max(room, 0));
        json.Add((byte)'}');
        return Metas.Parse(CollectionsMarshal.AsSpan(json));
    }

    private static bool Is(JsonProperty field, string name) => field.Name.Equals(name, StringComparison.OrdinalIgnoreCase);

    private static void Append(List<byte> json, ReadOnlySpan<byte> member)
    {
        if (json.Count > 1)
            json.Add((byte)',');
        json.AddRange(member);
    }

    private void AppendIfItFits(List<byte> json, string field, string? value, int bytesMax)
    {
        if (string.IsNullOrWhiteSpace(value))
            return;

        var member = JsonText
            .Of(writer =>
            {
                writer.WriteStartObject();
                writer.WriteString(field, value);
                writer.WriteEndObject();
            })
            .AsSpan(1..^1);
        if (member.Length <= bytesMax)
            Append(json, member);
        else if (_logThrottle.ShouldLog(field))
            LogTooLarge(field, member.Length, bytesMax, MetaBytesMax);
    }

    [LoggerMessage(
        3063,
        LogLevel.Warning,
        "A user's '{Field}' was left out of their meta: it needs {Bytes} bytes, and can use {Available} of the meta's {Limit} bytes "
            + "(presence.limits.meta). Use a shorter claim, such as an https: URL instead of a data: URL. "
            + "This is logged at most once in ten minutes"
    )]
    private partial void LogTooLarge(string field, int bytes, int available, int limit);
}
