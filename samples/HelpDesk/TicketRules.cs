using HelpDesk.Data;
using Microsoft.EntityFrameworkCore;
using PresenceTracker;
using PresenceTracker.SignalR.Access;

namespace HelpDesk;

/// <summary>Every signed-in user can use the topic "online". Only the readers of a ticket can use that ticket's topic.</summary>
public sealed class TicketRules(AppDb db) : StandardPresenceAuthorizer
{
    public static string TopicOf(int id) => $"ticket:{id}";

    public override async ValueTask<PresenceAccess> MayAccessTopicAsync(
        PresenceCaller caller,
        string topic,
        CancellationToken cancellationToken
    ) =>
        topic == "online" || await IsReaderAsync(caller.UserId, topic, cancellationToken)
            ? PresenceAccess.Allowed
            : PresenceAccess.Refused("You cannot open this ticket.");

    private async Task<bool> IsReaderAsync(string? userId, string topic, CancellationToken cancellationToken) =>
        int.TryParse(topic.Split(':')[^1], out var id)
        && topic == TopicOf(id)
        && await db.Readers.AnyAsync(reader => reader.TicketId == id && reader.UserId == userId, cancellationToken);
}
