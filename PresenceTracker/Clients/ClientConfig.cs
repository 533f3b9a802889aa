using PresenceTracker.Configuration;

namespace PresenceTracker.Clients;

/// <summary>The Akka.NET settings and option checks that a <see cref="PresenceClient"/> needs in addition to those of a node.</summary>
internal static class ClientConfig
{
    /// <summary>
    /// The cluster client finds receptionists using actor selections and identification, which our actor systems otherwise reject; this
    /// system talks to nothing else. It gives up on an unresponsive contact after 4 s instead of 15 s.
    /// </summary>
    public const string Hocon = """
        akka {
          actor.serializers {
            akka-containers = "Akka.Remote.Serialization.MessageContainerSerializer, Akka.Remote"
            akka-misc = "Akka.Remote.Serialization.MiscMessageSerializer, Akka.Remote"
          }
          cluster.client {
            heartbeat-interval = 1 s
            acceptable-heartbeat-pause = 3 s
            establishing-get-contacts-interval = 1 s
            refresh-contacts-interval = 10 s
            use-legacy-serialization = off
          }
        }
        """;

    /// <summary>Validates the options that are specific to a client.</summary>
    public static ImmutableArray<ConfigurationFault> FaultsOf(PresenceClientOptions options)
    {
        const string contacts = nameof(PresenceClientOptions.ContactPoints);
        var faults = options
            .ContactPoints.Where(contact =>
                !NodeAddress.IsValid(PlainText.Address(contact)) || PlainText.LacksPort(PlainText.Address(contact))
            )
            .Select(contact => new ConfigurationFault(contacts, contact, NodeAddress.Form))
            .ToList();
        if (options.ContactPoints.Count == 0)
            faults.Add(new ConfigurationFault(contacts, "empty", "at least one node of the cluster"));
        if (!ActorPath.IsValidPathElement(options.SystemName))
        {
            faults.Add(new ConfigurationFault(nameof(PresenceClientOptions.SystemName), options.SystemName, "the name of an actor system"));
        }

        return [.. faults];
    }
}
