using Microsoft.AspNetCore.Components.Authorization;
using Microsoft.AspNetCore.Http;
using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Sessions;

/// <summary>A client learns of what the server has removed or rejected.</summary>
public sealed class SessionNoticeTests : SessionTest
{
    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task Removing_a_presence_reports_the_reason_and_ends_only_that_subscription(ClientProtocol protocol)
    {
        await StartAsync();
        var bob = await ConnectAsync(protocol, "bob", A, B);

        await Tracker.UntrackKeyAsync(A, "bob", "off topic");

        Assert.Matches("(presence_removed|phx_close).*Disconnected", await bob.UntilAsync("off topic"));
        await AssertReceivesOnlyAsync(bob, open: B, closed: A);
    }

    [Fact]
    public async Task A_Blazor_page_from_before_a_sign_out_cannot_join_later_but_a_new_page_can()
    {
        await StartAsync();
        var (idle, recorded) = (await OpenPageAsync("bob"), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        App.Services.GetRequiredService<SignOuts>().Added += _ => recorded.TrySetResult();
        var state = await idle.Services.GetRequiredService<AuthenticationStateProvider>().GetAuthenticationStateAsync();
        await new DefaultHttpContext { RequestServices = App.Services, User = state.User }.SignOutOfPresenceAsync();
        await recorded.Task.InTime();
        Time.Advance(TimeSpan.FromMinutes(2));

        await idle.Presence.JoinAsync(A);
        await (await OpenPageAsync("bob")).Presence.JoinAsync(B);

        Assert.Equal([B], Tracker.TopicsOf("bob"));
    }

    [Fact]
    public async Task Removing_the_presence_of_a_Blazor_page_reports_the_reason()
    {
        await StartAsync();
        var (page, removed) = (await OpenPageAsync("bob"), new TaskCompletionSource<(string, string)>());
        page.Presence.Removed += (topic, reason) => removed.SetResult((topic, reason));
        await Task.WhenAll(page.Presence.JoinAsync(A), page.Presence.JoinAsync(B));

        await Tracker.UntrackKeyAsync(A, "bob", "off topic");

        Assert.Equal((A, "off topic"), await removed.Task.InTime());
        Assert.Equal([B], Tracker.TopicsOf("bob"));
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task Each_of_many_quick_updates_that_the_authorizer_denies_fails(ClientProtocol protocol)
    {
        await StartAsync();
        var bob = await ConnectAsync(protocol, "bob", A);

        for (var n = 0; n < 60; n++)
            Assert.Contains("Forbidden", await bob.ReplyAsync(bob.UpdateAsync(A, new { role = n })), StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task A_client_learns_that_the_last_of_many_quick_updates_was_rejected(ClientProtocol protocol)
    {
        await StartAsync();
        var bob = await ConnectAsync(protocol, "bob", A);

        for (var n = 0; n < 60; n++)
            await bob.UpdateAsync(A, new { n });
        await bob.UpdateAsync(A, new { role = "admin" });

        await bob.UntilAsync("Denied by the database");
        Assert.DoesNotContain("admin", $"{Assert.Single(Tracker.List(A)).Meta}", StringComparison.Ordinal);
    }
}
