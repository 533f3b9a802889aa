namespace PresenceTracker.Tests.Blazor;

public sealed class UntrackedPageTests
{
    [Fact]
    public async Task A_removed_presence_stays_removed_after_a_reconnect_until_the_page_joins_again()
    {
        await using var node = PresenceNode.StartInMemory();
        await using var application = BlazorPage.Application(node);
        await using var page = new BlazorPage(application, "ann");
        await page.ConnectAsync();
        await page.Presence.JoinAsync("room");
        await using var room = await node.Tracker.SubscribeAsync("room");
        await node.Tracker.UntrackKeyAsync("room", "ann");
        await room.NextAsync();

        await page.LoseConnectionAsync();
        await page.ConnectAsync();

        // Calls run in order, so this one waits for the reconnect.
        await page.Presence.JoinAsync("other");
        Assert.Empty(node.Tracker.List("room"));
        await page.Presence.JoinAsync("room");
        Assert.Equal(["ann"], node.Tracker.List("room").Keys);
    }
}
