using System.Security.Claims;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Authorization;
using Microsoft.Extensions.DependencyInjection.Extensions;
using PresenceTracker.SignalR.Access;
using PresenceTracker.Tests.Blazor;

namespace PresenceTracker.Tests.SignalR.Sessions;

/// <summary>A check that the session starts by itself sees the caller's current user and ambient state.</summary>
public sealed class CallerContextTests : SessionTest
{
    private static readonly AsyncLocal<string> Tenant = new();

    private readonly RecordingAuthorizer _authorizer = new();
    private readonly SilentProvider _users = new();

    [Fact]
    public async Task A_throttled_update_is_checked_with_the_ambient_state_of_its_call()
    {
        var filter = new DelegateHubFilter(
            async (call, next) =>
            {
                Tenant.Value = "acme";
                return await next(call);
            }
        );
        await StartAsync(add: services =>
            filter.AddTo(services.RemoveAll<IPresenceAuthorizer>().AddSingleton<IPresenceAuthorizer>(_authorizer))
        );
        var bob = await ConnectAsync(ClientProtocol.Hub, "bob", A);

        for (var n = 0; n < 60; n++)
            await bob.UpdateAsync(A, new { n });

        await bob.UntilAsync("\"n\":59");
        Assert.Equal(["acme"], _authorizer.Tenants.Distinct());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_Blazor_page_that_reconnects_is_checked_with_its_current_user_and_connection(bool providerFailsOnce)
    {
        var (page, removed) = (await JoinAsync(), new TaskCompletionSource<string>());
        page.Presence.Removed += (_, reason) => removed.SetResult(reason);
        await page.LoseConnectionAsync();

        (_users.Role, _users.FailingRead, Tenant.Value) = ("suspended", providerFailsOnce ? _users.Reads + 1 : 0, "acme");
        await page.ConnectAsync();

        Assert.Equal("Suspended by acme.", await removed.Task.InTime());
        Assert.Empty(Tracker.List(A));
    }

    [Fact]
    public async Task A_Blazor_join_that_changes_nothing_does_not_read_the_user()
    {
        var page = await JoinAsync();
        var reads = _users.Reads;

        await page.Presence.JoinAsync(A, "bob");
        Assert.Equal(reads, _users.Reads);

        await page.Presence.JoinAsync(A, "bob", new { status = "away" });
        Assert.Equal(reads + 1, _users.Reads);
    }

    [Fact]
    public async Task A_rejected_TrackPresence_component_retries_with_the_current_user()
    {
        var (page, rejected) = (await JoinAsync(), new TaskCompletionSource());
        page.Presence.Removed += (_, _) => rejected.TrySetResult();
        await using var renderer = new InteractivePage(page.Services);
        _users.Role = "suspended";
        var parameters = ParameterView.FromDictionary(new Dictionary<string, object?> { ["Topic"] = B });
        await renderer.Dispatcher.InvokeAsync(() => renderer.BeginRenderingComponent(typeof(TrackPresence), parameters).QuiescenceTask);
        await rejected.Task.InTime();

        _users.Role = "member";

        await Expect.UntilAsync(() => Tracker.List(B).Contains("bob"), "the retry to succeed");
    }

    private async Task<BlazorPage> JoinAsync()
    {
        await StartAsync(add: services =>
            services
                .RemoveAll<IPresenceAuthorizer>()
                .AddSingleton<IPresenceAuthorizer>(_authorizer)
                .AddSingleton<AuthenticationStateProvider>(_users)
        );
        var page = await OpenPageAsync("bob");
        await page.Presence.JoinAsync(A, "bob");
        return page;
    }

    /// <summary>Looks the user up for each call, and never reports a change.</summary>
    private sealed class SilentProvider : AuthenticationStateProvider, IHostEnvironmentAuthenticationStateProvider
    {
        public string Role { get; set; } = "member";

        public int FailingRead { get; set; }

        public int Reads { get; private set; }

        public override Task<AuthenticationState> GetAuthenticationStateAsync()
        {
            if (++Reads == FailingRead)
                throw new IOException("The database is down.");

            var user = new ClaimsIdentity([new(ClaimTypes.NameIdentifier, "bob"), new(ClaimTypes.Role, Role)], "test");
            return Task.FromResult(new AuthenticationState(new(user)));
        }

        public void SetAuthenticationState(Task<AuthenticationState> authenticationStateTask) { }
    }

    private sealed class RecordingAuthorizer : OpenAuthorizer
    {
        public ConcurrentQueue<string?> Tenants { get; } = [];

        public override ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken cancellationToken
        ) => new(caller.User!.IsInRole("suspended") ? PresenceAccess.Refused($"Suspended by {Tenant.Value}.") : PresenceAccess.Allowed);

        public override ValueTask<Meta> StampMetaAsync(
            PresenceCaller caller,
            string topic,
            string key,
            Meta meta,
            CancellationToken cancellationToken
        )
        {
            Tenants.Enqueue(Tenant.Value);
            return new(meta);
        }
    }
}
