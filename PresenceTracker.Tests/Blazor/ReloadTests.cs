using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.Blazor;

/// <summary>A browser requests its next page from one server, and then closes the previous page on another.</summary>
public sealed class ReloadTests : VirtualNodesTest
{
    [Theory]
    [InlineData("ann", 3)]
    [InlineData("bob", 0)]
    public async Task A_closed_page_gets_the_leave_grace_only_if_its_user_loads_a_page_from_another_server(string user, int seconds)
    {
        var nodes = await StartClusterAsync(count: 2);
        var previous = await OpenAsync(nodes[0]);

        Assert.Equal(TimeSpan.Zero, await PrerenderAsync(nodes[1], user));
        await previous.CloseAsync();

        Assert.Equal(Seconds(seconds), await Time.UntilAsync(() => !nodes[0].Tracker.List(Room).Contains("ann")));
    }

    [Fact]
    public async Task A_page_does_not_wait_for_a_node_on_which_its_user_has_no_Blazor_page()
    {
        var nodes = await StartClusterAsync(count: 2);
        await Time.RunAsync(nodes[0].Tracker.TrackAsync(Room, "ann", Owner.Connection("phone")));
        await Time.AdvanceAsync(Seconds(1));

        Assert.Equal(TimeSpan.Zero, await PrerenderAsync(nodes[1], "ann"));
    }

    [Fact]
    public async Task A_node_that_does_not_answer_delays_a_page_by_half_a_second()
    {
        var nodes = await StartClusterAsync(count: 2);
        await Time.RunAsync(nodes[0].Tracker.TrackAsync(Room, "ann", Owner.Connection("blazor-1")));
        await Time.AdvanceAsync(Seconds(1));

        Assert.Equal(Seconds(0.5), await PrerenderAsync(nodes[1], "ann"));
    }

    private BlazorPage NewPage(PresenceNode node, string user) =>
        DisposeAfterTest(new BlazorPage(DisposeAfterTest(BlazorPage.Application(node)), user));

    private async Task<BlazorPage> OpenAsync(PresenceNode node)
    {
        var page = NewPage(node, "ann");
        await page.ConnectAsync();
        await Time.RunAsync(page.Presence.JoinAsync(Room));
        await Time.AdvanceAsync(Seconds(1));
        return page;
    }

    /// <returns>The time that it took.</returns>
    private async Task<TimeSpan> PrerenderAsync(PresenceNode node, string user)
    {
        var rendering = NewPage(node, user).RenderAsync(new() { ["Topic"] = Room });
        var took = await Time.UntilAsync(() => rendering.IsCompleted);
        Assert.Contains("<li>ann</li>", await rendering, StringComparison.Ordinal);
        return took;
    }
}
