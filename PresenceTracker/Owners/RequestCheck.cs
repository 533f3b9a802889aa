using PresenceTracker.Configuration;

namespace PresenceTracker.Owners;

/// <summary>Validates the arguments of a write before anything is changed.</summary>
internal sealed class RequestCheck(PresenceSettings settings)
{
    public PresenceId Id(string topic, string key, Owner owner)
    {
        ArgumentNullException.ThrowIfNull(owner);
        settings.CheckTopic(topic);
        settings.CheckKey(key);
        settings.CheckOwner(owner.Id);
        return new PresenceId(topic, key, owner.Id);
    }

    /// <summary>Validates the request, and returns it with the default leave grace filled in if it has none.</summary>
    public TrackRequest ValidateAndApplyDefaults(TrackRequest request)
    {
        _ = Id(request.Topic, request.Key, request.Owner);
        if (request.Topic == ReservedTopics.Bans)
            throw new LimitExceededException("topic", request.Topic, "any other name. To ban a key, call BanAsync", option: "topic");

        // The size limit is meant for the application's metas. A low limit must not reject the presence with which a node registers to send
        // events to a webhook or handler.
        if (!ReferenceEquals(request.Owner, Owner.Reporter))
            settings.CheckMeta(request.Meta);
        if (request.Owner is Owner.ActorIdOwner or Owner.LeaseOwner { IsFromPresence: true })
        {
            throw new ArgumentException(
                $"The owner '{request.Owner.Id}' came from Owner.Of, so it can only update or untrack. To track a presence, use "
                    + "Owner.Lease or Owner.Actor.",
                nameof(request)
            );
        }

        var grace = request.LeaveGrace ?? (request.Owner is Owner.ConnectionOwner ? settings.LeaveGrace : TimeSpan.Zero);
        if (grace < TimeSpan.Zero || grace > WireLimits.LeaveGraceMax)
        {
            throw new LimitExceededException(
                "leave-grace",
                $"{grace:c}",
                $"00:00:00 to {WireLimits.LeaveGraceMax:c}",
                "presence.leave-grace"
            );
        }

        return request.LeaveGrace is null ? request with { LeaveGrace = grace } : request;
    }
}
