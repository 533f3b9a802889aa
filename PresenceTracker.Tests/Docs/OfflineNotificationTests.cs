namespace PresenceTracker.Tests.Docs;

[Trait(Suite.Name, Suite.Slow)]
public sealed class OfflineNotificationTests
{
    [Fact]
    public async Task Only_a_user_without_a_visible_or_invisible_presence_in_their_topic_gets_an_email()
    {
        await using var sender = await HubApp.StartAsync();
        await using var edge = await HubApp.StartAsync(first: sender);
        await edge.Tracker.TrackAsync("user:ann", "ann", Owner.Connection("ann"));
        await edge.Tracker.TrackInvisibleAsync("user:bob", "bob", Owner.Connection("bob"));
        await sender.Tracker.TrackAsync("room:1", "dan", Owner.Connection("dan"));
        await Expect.UntilAsync(
            () => sender.Tracker.IsOnline("ann") && sender.Tracker.ListInvisible("user:bob").KeyCount == 1,
            "both users to be replicated"
        );
        await using var messages = await edge.Tracker.SubscribeMessagesAsync("user:bob");

        List<string> emails = [];
        var sendEmail = (string user, string text) =>
        {
            emails.Add($"{user}: {text}");
            return Task.CompletedTask;
        };
        var type = Snippets.Compile(Example.InGuide("offline-notifications.md")).GetTypes().Single(type => type.Name == "Notifier");
        var notify = type.GetMethod("NotifyAsync")!
            .CreateDelegate<Func<string, string, Task>>(Activator.CreateInstance(type, sender.Tracker, sendEmail));
        foreach (var user in (string[])["ann", "bob", "carol", "dan"])
            await notify(user, "hello");

        Assert.Equal(["carol: hello", "dan: hello"], emails);
        Assert.Equal("""{"text":"hello"}""", $"{(await messages.Messages().FirstAsync().AsTask().InTime()).As<JsonElement>()}");
    }
}
