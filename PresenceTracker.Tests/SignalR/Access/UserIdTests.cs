using System.Security.Claims;
using Microsoft.AspNetCore.Http;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>Every row of the <see cref="AccessTable"/>, in an application whose user IDs differ from the NameIdentifier claim.</summary>
public sealed class UserIdTests(UserIdTests.TenantCluster cluster) : IClassFixture<UserIdTests.TenantCluster>
{
    [Fact]
    public Task A_ban_of_the_selected_ID_applies_on_every_endpoint() =>
        AssertEndsAsync("Banned", visitor => cluster.Edge.Tracker.BanAsync(visitor.Key, TimeSpan.FromHours(1), "spam"));

    [Fact]
    public Task A_kick_of_the_selected_ID_applies_on_every_endpoint() =>
        AssertEndsAsync("Disconnected", visitor => cluster.Moderator.Tracker.DisconnectAsync(visitor.Key, "spam"));

    [Fact]
    public Task A_sign_out_applies_on_every_endpoint() =>
        AssertEndsAsync("Unauthenticated", visitor =>
            Task.WhenAll(
                cluster.Edge.NextSignOutAsync(visitor.Key),
                new DefaultHttpContext
                {
                    RequestServices = cluster.Edge.Services,
                    User = new(new ClaimsIdentity([new Claim(ClaimTypes.NameIdentifier, visitor.User!)], "test")),
                }.SignOutOfPresenceAsync()
            )
        );

    private static string TenantIdOf(ClaimsPrincipal user) => $"acme:{user.FindFirstValue(ClaimTypes.NameIdentifier)}";

    private Task AssertEndsAsync(string code, Func<Visitor, Task> end) =>
        Parallel.ForEachAsync(cluster.Rows.Index(), new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (indexed, _) =>
        {
            var (row, user) = (indexed.Item, $"{code}-{indexed.Index:D3}");
            var visitor = new Visitor(cluster, row.TopicPrefix + user, user) { KeyPrefix = "acme:" };
            await using var probe = row.NewProbe();
            var failure = await Record.ExceptionAsync(() => CheckAsync(row, visitor, probe, code, end));
            Assert.True(failure is null, $"{row.Route}, {row.Kind}: {failure}\nReceived: {probe.Received}");
        });

    private async Task CheckAsync(AccessRow row, Visitor visitor, Probe probe, string code, Func<Visitor, Task> end)
    {
        cluster.Members.Add(visitor.Key);
        await cluster.Edge.Tracker.TrackAsync(visitor.Topic, visitor.MarkerKey(0), Owner.Connection(visitor.Topic));
        await probe.OpenAsync(visitor);
        Assert.Null(probe.Code);
        if (row.Joins)
            Assert.Single(cluster.Edge.Tracker.GetByKey(visitor.Topic, visitor.Key));

        await end(visitor);

        if (!row.IsRequest)
        {
            await probe.UntilAsync(() => probe.Code is not null);

            // A ban from all topics also kicks the user, and either can arrive first.
            Assert.True(
                probe.Code == code
                    || (probe.Code == Probe.NoCode && row.MayEndWithoutCode(code))
                    || (code, probe.Code) is ("Banned", "Disconnected"),
                $"It ended with {probe.Code}."
            );
        }

        if (code == "Disconnected")
            return;

        await using var next = row.NewProbe();
        await next.OpenAsync(visitor);
        await next.UntilAsync(() => next.Code is not null);
        Assert.DoesNotContain(visitor.MarkerKey(0), next.Received, StringComparison.Ordinal);
    }

    public sealed class TenantCluster : ApplicationCluster
    {
        protected override void Configure(PresenceHubOptions options) => base.Configure(options.UseUserId(TenantIdOf));
    }

    internal sealed class TenantProvider : IUserIdProvider
    {
        public string? GetUserId(HubConnectionContext connection) => TenantIdOf(connection.User);
    }
}
