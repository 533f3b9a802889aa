using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.SignalR.Sessions.Inspection;

/// <summary>
/// Logs and counts what this node has denied its clients, and keeps each user's last rejections. They outlive the connection, because a
/// ban or an expired token closes it. Thread-safe.
/// </summary>
internal sealed partial class RejectionLog(SessionRegistry sessions, ILogger logger)
{
    private const int UsersMax = 500;
    private const int PerUserMax = 8;
    private const int TextLengthMax = 256;

    // Least recent first. Not indexed by the key that a client asks for, and separate, so anonymous clients cannot evict a user's entries.
    private readonly OrderedDictionary<string, List<Rejection>> _byUser = [];
    private readonly OrderedDictionary<string, List<Rejection>> _byAnonymousConnection = [];

    /// <summary>Records that a request to connect is rejected, and writes the response.</summary>
    public static Task RejectAsync(HttpContext context, Refusal reason)
    {
        context.RequestServices.GetRequiredService<SessionRegistry>().Rejections.Refused(context, reason);
        return reason.ToProblem(context.Response).ExecuteAsync(context);
    }

    /// <summary>Reads a topic or key from a request that may be malformed. Returns null if there is none.</summary>
    public static string? TextIn(JsonElement request, params ReadOnlySpan<string> path)
    {
        try
        {
            foreach (var name in path)
                request = request.ValueKind == JsonValueKind.Object && request.TryGetProperty(name, out var member) ? member : default;
            return request.ValueKind == JsonValueKind.String ? request.GetString() : null;
        }
        catch (InvalidOperationException)
        {
            // The text is not valid Unicode.
            return null;
        }
    }

    public void Refused(HttpContext context, Refusal reason, string? topic = null, string? key = null) =>
        Refused(context.Connection.Id, sessions.Options.UserIdOf(context.User), reason, topic, key);

    /// <param name="connection">Null in a test server, or for a mock.</param>
    /// <param name="key">The key that the client asked for, if any.</param>
    public void Refused(string? connection, string? userId, Refusal reason, string? topic, string? key)
    {
        sessions.Metrics.Refused(reason.Code);
        Add("rejected", connection ?? "", userId, reason, topic, key);
    }

    /// <summary>The server has ended a subscription. That is not counted here, because the connection may close as a result.</summary>
    public void Ended(ClientSession session, Refusal reason, SubscriptionSpec spec) =>
        Add("ended", session.Id, session.Client.Caller.UserId, reason, spec.Topic, spec.Key);

    public void Closed(ClientSession session, Refusal reason)
    {
        sessions.Metrics.Ended(reason.Code);
        var key = session.Driver.Read(core => core.Slots.Values.Select(slot => slot.Grant?.Spec.Key).OfType<string>().FirstOrDefault());
        Add("closed", session.Id, session.Client.Caller.UserId, reason, topic: null, key);
    }

    /// <summary>Returns the rejections of a user ID or key, and those of these connections.</summary>
    public List<Rejection> Find(string key, ICollection<string> connections)
    {
        key = Shorten(key)!;
        lock (_byUser)
            return [.. _byUser.Values.Concat(_byAnonymousConnection.Values).SelectMany(entries => entries).Where(Matches)];

        bool Matches(Rejection entry) => entry.UserId == key || entry.Key == key || connections.Contains(entry.Connection);
    }

    // A rejected topic or key can have any length.
    private static string? Shorten(string? text) => text?.Length > TextLengthMax ? $"{text.AsSpan(0, TextLengthMax)}…" : text;

    private static string Escape(string? text) => LogText.Escape(text ?? "");

    private void Add(string action, string connection, string? userId, Refusal reason, string? topic, string? key)
    {
        // A call that a disconnect has interrupted explains nothing.
        if (reason == Refusal.ConnectionClosed)
            return;

        var (now, node, text) = (sessions.Time.GetUtcNow(), sessions.Tracker.Self.Address, Shorten(reason.Message)!);
        var entry = new Rejection(now, node, connection, Shorten(userId), Shorten(key), Shorten(topic), action, $"{reason.Code}", text, 1);
        if (logger.IsEnabled(LogLevel.Debug))
            Log(action, Escape(entry.UserId), Escape(entry.Key), Escape(entry.Topic), connection, reason.Code, Escape(text));

        var (table, user) = entry.UserId is null ? (_byAnonymousConnection, connection) : (_byUser, entry.UserId);
        lock (_byUser)
        {
            if (!table.Remove(user, out var entries) && table.Count == UsersMax)
                table.RemoveAt(0);
            table.Add(user, entries ??= []);

            // To keep the first cause when a client retries, replace an equal entry, or else one with the same code, before the oldest.
            var same = entries.Find(other =>
                (other.Action, other.Code, other.Topic, other.Key) == (action, entry.Code, entry.Topic, entry.Key)
            );
            if (same is not null || entries.Count == PerUserMax)
                entries.Remove(same ?? entries.Find(other => other.Code == entry.Code) ?? entries[0]);
            entries.Add(entry with { Count = (same?.Count ?? 0) + 1 });
        }
    }

    [LoggerMessage(
        3270,
        LogLevel.Debug,
        "Presence {Action}: user '{UserId}', key '{Key}', topic '{Topic}', connection {ConnectionId}. {Code}: {Reason}"
    )]
    private partial void Log(
        string action,
        string userId,
        string key,
        string topic,
        string connectionId,
        PresenceErrorCode code,
        string reason
    );
}
