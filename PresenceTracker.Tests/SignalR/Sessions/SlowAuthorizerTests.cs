using System.Security.Claims;
using Microsoft.AspNetCore.Components.Authorization;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Sessions;
using PresenceTracker.SignalR.Sessions.Core;
using PresenceTracker.Tests.SignalR.Access;
using PresenceTracker.Tests.SignalR.HiddenUsers;

namespace PresenceTracker.Tests.SignalR.Sessions;

public sealed class SlowAuthorizerTests : SessionTest
{
    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task Revoking_one_room_while_a_join_of_another_waits_ends_only_that_room(ClientProtocol protocol)
    {
        await StartAsync();
        var bob = await ConnectAsync(protocol, "bob", A);
        var first = Database.Gates.Hold(B);
        var joining = bob.JoinAsync(B);
        await first.AskedAsync();
        var second = Database.Gates.Hold(B);

        await RevokeAsync(A);

        Assert.Contains(A, await bob.UntilAsync("Forbidden"), StringComparison.Ordinal);
        Time.Advance(TimeSpan.FromSeconds(2));
        second.Release();
        await bob.SucceedsAsync(joining);
        await AssertReceivesOnlyAsync(bob, open: B, closed: A);
        Assert.Equal([B], Tracker.TopicsOf("bob"));
    }

    [Theory]
    [InlineData(ClientProtocol.Phoenix)]
    [InlineData(ClientProtocol.Supabase)]
    public async Task A_join_at_the_limit_waits_for_the_leave_that_it_has_overtaken(ClientProtocol protocol)
    {
        await StartAsync(options => options.TopicsMax = 1);
        var (bob, slow) = (await ConnectAsync(protocol, "bob"), Database.Gates.Hold(A));
        await bob.JoinAsync(A);
        await slow.AskedAsync();
        await bob.CallAsync(A, "phx_leave");
        var join = await bob.JoinAsync(B);
        await bob.SucceedsAsync(bob.CallAsync("phoenix", "heartbeat"));

        slow.Release();

        await bob.SucceedsAsync(Task.FromResult(join));
        Assert.Equal([B], Tracker.TopicsOf("bob"));
    }

    [Fact]
    public async Task A_Blazor_page_joins_leaves_and_loses_other_rooms_while_one_join_waits()
    {
        await StartAsync();
        var (page, first) = (await OpenPageAsync("bob"), Database.Gates.Hold(B));
        var joining = page.Presence.JoinAsync(B);
        await first.AskedAsync();
        var second = Database.Gates.Hold(B);

        await Task.WhenAll(page.Presence.JoinAsync(A), page.Presence.JoinAsync(Room), page.Presence.LeaveAsync(Room)).InTime();
        Assert.Equal([A], Tracker.TopicsOf("bob"));
        await RevokeAsync(A);
        await Expect.UntilAsync(() => !Tracker.IsOnline("bob"), "the revocation");

        second.Release();
        await joining.InTime();
        Assert.Equal([B], Tracker.TopicsOf("bob"));
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task A_load_of_hidden_keys_that_hangs_is_ignored_after_a_later_one_succeeds(ClientProtocol protocol)
    {
        await StartAsync();
        var bob = await ConnectAsync(protocol, "bob", A);

        await SupersedeHangingLoadAsync();

        await bob.UntilAsync("public-user");
        bob.AssertNoFrameHas("secret-user");
    }

    [Fact]
    public async Task A_Blazor_list_ignores_a_load_of_hidden_keys_that_a_later_one_has_superseded()
    {
        await StartAsync();
        var screen = new Screen("Blazor", Detail.Keys);
        DisposeAfterTest(await InteractiveList.RenderAsync(await OpenPageAsync("bob"), A, screen));

        await SupersedeHangingLoadAsync();

        await Expect.UntilAsync(() => screen.Text == "public-user", "the list", () => screen.Text);
        Assert.DoesNotContain(Log.Entries, entry => entry.Level >= LogLevel.Error);
    }

    [Fact]
    public async Task Frames_that_wait_for_the_authorizer_do_not_run_as_the_next_Supabase_user()
    {
        await StartAsync();
        await using var room = await Tracker.SubscribeAsync(A);
        var (client, gate) = (await ConnectAsync(ClientProtocol.Supabase, "ann"), Database.Gates.Hold(A));
        await client.JoinAsync(A);
        var switching = client.CallAsync(A, "access_token", new { access_token = TestTokens.For("bob") });
        await gate.AskedAsync();
        await ConnectAsync(ClientProtocol.Hub, "cat", B);

        gate.Release();

        await client.SucceedsAsync(switching);
        Assert.Equal("ann", (await room.NextEventAsync()).Presence.Key);
        Assert.Empty(Tracker.List(A));
    }

    [Fact]
    public async Task A_Blazor_page_that_closes_during_a_slow_update_leaves_without_the_leave_grace()
    {
        await StartAsync();
        var page = await OpenPageAsync("bob");
        await page.Presence.JoinAsync(A);
        await using var room = await Tracker.SubscribeAsync(A);
        var gate = Database.Gates.Hold(A);
        var updating = page.Presence.JoinAsync(A, key: null, new { away = true });
        await gate.AskedAsync();

        await page.CloseAsync();
        await page.DisposeAsync();

        await updating.InTime();
        Assert.Equal(LeaveReason.Untracked, (await room.NextEventAsync()).Reason);
        Assert.Empty(Tracker.List(A));
    }

    [Fact]
    public async Task An_event_stream_ignores_a_load_of_hidden_keys_that_a_later_one_has_superseded()
    {
        await StartAsync();
        await using var events = await App.WatchAsync(A, $"?access_token={TestTokens.For("bob")}");
        await events.NextAsync();

        await SupersedeHangingLoadAsync();

        var diff = (await events.NextAsync())?.Data;
        Assert.Contains("public-user", diff, StringComparison.Ordinal);
        Assert.DoesNotContain("secret-user", diff, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(ClientProtocol.Phoenix)]
    [InlineData(ClientProtocol.Supabase)]
    public async Task A_slow_join_delays_no_update_heartbeat_or_leave_of_a_socket(ClientProtocol protocol)
    {
        await StartAsync();
        var bob = await ConnectAsync(protocol, "bob", A);
        var gate = Database.Gates.Hold(B);
        await bob.JoinAsync(B);
        var laterUpdate = await bob.UpdateAsync(B, new { n = 2 });

        await bob.SucceedsAsync(bob.UpdateAsync(A, new { n = 1 }));
        await bob.SucceedsAsync(bob.CallAsync("phoenix", "heartbeat"));
        await bob.SucceedsAsync(bob.CallAsync(A, "phx_leave"));

        bob.AssertNoFrameHas(B);
        gate.Release();
        await bob.SucceedsAsync(Task.FromResult(laterUpdate));
        Assert.Equal("""{"n":2}""", $"{Assert.Single(Tracker.GetByKey("bob")).Meta}");
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task A_user_who_turns_invisible_while_their_join_waits_for_a_limit_is_never_shown(ClientProtocol protocol)
    {
        await StartAsync(options => options.ConnectionsPerKeyMax = 1);
        await using var room = await Tracker.SubscribeAsync(B);
        var (otherDevice, ann) = (await ConnectAsync(protocol, "ann", A), await ConnectAsync(protocol, "ann"));
        var visible = Database.Gates.Hold("invisible");
        var joining = ann.JoinAsync(B);
        await visible.AskedAsync();
        await Task.Run(visible.Release);

        Database.Invisible = ["ann"];
        await Tracker.ReauthorizeAndWaitAsync("ann");
        await otherDevice.DisposeAsync();

        // The wait for the limit is short, so a busy machine may need the second join.
        await ann.ReplyAsync(joining);
        await ann.SucceedsAsync(ann.JoinAsync(B));
        await CauseActivityAsync(B, "last");
        Assert.Equal("last-user", (await room.NextEventAsync()).Presence.Key);
        Assert.Equal(["ann"], Tracker.ListInvisible(B).Keys);
    }

    /// <summary>Limits do not apply to a page, but with CloseOldest its joins wait for each other.</summary>
    [Fact]
    public async Task A_Blazor_user_who_turns_invisible_while_their_join_waits_for_admission_is_never_shown()
    {
        await StartAsync(options =>
            (options.ConnectionsPerKeyMax, options.ConnectionsPerKeyPolicy) = (1, ConnectionsPerKeyPolicy.CloseOldest)
        );
        await using var room = await Tracker.SubscribeAsync(B);
        var page = await OpenPageAsync("ann");
        await page.Presence.JoinAsync(A);
        var session = page.Presence.Client.GetOrStartSession();
        var slot = session.Driver.Core.Slots[SlotId.OfTopic(A)];
        var attempt = new Attempt(slot, AttemptKind.Recheck, call: null, new(slot.Grant!.Spec), epoch: 0);
        var otherJoin = await session.Registry.Connections.AdmitAsync(session, attempt, default);
        var visible = Database.Gates.Hold("invisible");
        var joining = page.Presence.JoinAsync(B);
        await visible.AskedAsync();
        await Task.Run(visible.Release);

        Database.Invisible = ["ann"];
        await Tracker.ReauthorizeAndWaitAsync("ann");
        otherJoin!.Dispose();

        await joining.InTime();
        await CauseActivityAsync(B, "last");
        Assert.Equal("last-user", (await room.NextEventAsync()).Presence.Key);
        Assert.Equal(["ann"], Tracker.ListInvisible(B).Keys);
    }

    [Fact]
    public async Task A_slow_authentication_state_does_not_undo_a_later_sign_out()
    {
        await StartAsync(options => options.AllowAnonymous = true);
        var page = await OpenPageAsync("ann");
        await page.Presence.JoinAsync(A);
        var users = page.Services.GetRequiredService<AuthenticationStateProvider>();
        var (ann, slow) = (await users.GetAuthenticationStateAsync(), new TaskCompletionSource<AuthenticationState>());
        ((IHostEnvironmentAuthenticationStateProvider)users).SetAuthenticationState(slow.Task);
        var joining = page.Presence.JoinAsync(B);
        ((IHostEnvironmentAuthenticationStateProvider)users).SetAuthenticationState(
            Task.FromResult(new AuthenticationState(new ClaimsPrincipal()))
        );

        slow.SetResult(ann);
        await joining.InTime();

        Assert.StartsWith("guest-", Assert.Single(Tracker.List(B)).Key, StringComparison.Ordinal);
        await Expect.UntilAsync(() => !Tracker.IsOnline("ann"), "ann to leave");
    }

    [Theory]
    [InlineData(ClientProtocol.Hub)]
    [InlineData(ClientProtocol.Supabase)]
    public async Task Closing_right_after_a_token_that_makes_the_user_invisible_logs_no_error(ClientProtocol protocol)
    {
        // A test server does not abort the request of a broken WebSocket.
        UsesSockets = true;
        await StartAsync();
        var (ann, token) = (await ConnectAsync(protocol, "ann", A), TestTokens.For("ann", role: "hidden"));
        var sessions = App.Services.GetRequiredService<SessionRegistry>();
        var gate = Database.Gates.Hold("invisible");
        Database.Invisible = ["ann"];
        await (
            protocol == ClientProtocol.Hub
                ? ann.CallAsync(token, "RenewPresenceToken")
                : ann.CallAsync(A, "access_token", new { access_token = token })
        );
        await gate.AskedAsync();

        await ann.DisposeAsync();
        await Expect.UntilAsync(() => sessions.All.All(session => session.IsAborted), "the connection to break");
        gate.Release();

        await Expect.UntilAsync(() => !sessions.All.Any(), "the session to end");
        Assert.DoesNotContain(Log.Entries, entry => entry.Level >= LogLevel.Error);
    }

    private Task RevokeAsync(string topic)
    {
        Database.Topics[topic] = (DatabaseAuthorizer.Denied, DatabaseAuthorizer.Denied);
        return Tracker.ReauthorizeAndWaitAsync("bob");
    }

    private async Task SupersedeHangingLoadAsync()
    {
        var hanging = Database.Gates.Hold("hidden");
        await Tracker.ReauthorizeAsync("bob");
        await hanging.AskedAsync();
        Time.Advance(TimeSpan.FromSeconds(3));
        Database.HiddenFromBob = ["secret-user"];
        await Tracker.ReauthorizeAsync("bob");
        var session = Assert.Single(App.Services.GetRequiredService<SessionRegistry>().All);
        await Expect.UntilAsync(() => !session.HiddenKeys.Current.IsEmpty, "the second load");

        Time.Advance(TimeSpan.FromSeconds(3));
        await CauseActivityAsync(A, "secret");
        await CauseActivityAsync(A, "public");
    }
}
