using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Host;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>The access table against two Hosts with user tokens.</summary>
[Trait(Suite.Name, Suite.Slow)]
public sealed class HostAccessTableTests(HostAccessTableTests.TokenHosts hosts, ITestOutputHelper output)
    : AccessTableTests(hosts, output),
        IClassFixture<HostAccessTableTests.TokenHosts>
{
    public sealed class TokenHosts : AccessCluster
    {
        // On a Host, these need the API key too.
        private static readonly string[] BackendRoutes = ["GET /api/events", "GET /api/keys/{key}"];

        internal override IEnumerable<string> OperatorRoutes =>
            AccessTable.OperatorRoutes.Select(route => route.Replace(" /presence/", " /rooms/")).Concat(BackendRoutes);

        internal override IEnumerable<AccessRow> Rows =>
            AccessTable.RowsWithPresentSenders.Where(row => row.Route != AccessRow.Blazor && !BackendRoutes.Contains(row.Route));

        internal override string SupabasePath => "/realtime/v1";

        internal override bool RightsAreInTokens => true;

        public override async Task InitializeAsync()
        {
            string[] options = ["--api-key", ApiKey, "--jwt-secret", TestJwts.Secret, "--leave-grace", "1h"];
            Moderator = await HostNode.StartAsync(options);
            Edge = await HostNode.StartAsync(
                services =>
                    services
                        .AddSingleton<TimeProvider>(Time)
                        .PostConfigure<PresenceHubOptions>(hub => hub.CountInterval = TimeSpan.FromMilliseconds(20)),
                [.. options, "--seeds", Moderator.Tracker.Self.Address]
            );
        }

        internal override string TokenOf(Visitor visitor)
        {
            if (visitor.User is not { } sub || Members.HasSignedOut(sub))
                return "";

            var (join, exp) = (Members.Has(sub) ? visitor.Topic : "other", (visitor.Expiry ?? Time.Start.AddDays(1)).ToUnixTimeSeconds());
            return TestJwts.Hs256(
                JsonSerializer.Serialize(
                    new
                    {
                        sub,
                        exp,
                        presence = new { join, friends = $"{join}-*" },
                    }
                )
            );
        }
    }
}
