namespace PresenceTracker.Tests.Blazor;

/// <summary>How a page sends and shows typing indicators.</summary>
public sealed class TypingComponentTests : ChatPageTest
{
    [Theory]
    [MemberData(nameof(InBothModes))]
    public async Task Typing_is_sent_every_two_seconds_and_expires_after_five(bool isBrowser)
    {
        await OpenAndGreetAsync(isBrowser);
        await using var messages = await App.Tracker.SubscribeMessagesAsync(Room);

        foreach (var milliseconds in new[] { 0, 1999, 1 })
        {
            PageTime.Advance(TimeSpan.FromMilliseconds(milliseconds));
            await Chat.ActAsync(Chat.Typing.NotifyTyping);
        }

        await Page.ShowsAsync("typing(ann)");
        await Chat.ActAsync(Chat.Typing.StopTyping);
        var sent = await messages.Messages().Take(3).Select(message => $"{message.As<JsonElement>()}").ToListAsync().AsTask().InTime();
        Assert.Equal(["""{"isTyping":true}""", """{"isTyping":true}""", """{"isTyping":false}"""], sent);

        await TypeAsync("bob");
        await Page.ShowsAsync("typing(bob)");
        PageTime.Advance(TimeSpan.FromMilliseconds(4999));
        await TypeAsync("cat");
        await Page.ShowsAsync("typing(bob,cat)");
        PageTime.Advance(TimeSpan.FromMilliseconds(1));
        await Page.ShowsAsync("typing(cat)");
    }

    [Theory]
    [MemberData(nameof(InBothModes))]
    public async Task The_typing_of_blocked_and_invisible_users_is_not_shown(bool isBrowser)
    {
        (Authorizer.HiddenKeys, Authorizer.IsInvisible) = (["bob"], true);
        await OpenAndGreetAsync(isBrowser);

        await Chat.ActAsync(Chat.Typing.NotifyTyping);
        Assert.True(await SendAsync("after typing"));
        await TypeAsync("bob");
        await TypeAsync("cat");

        await Page.ShowsOnlyAsync("typing(cat)chat(ann:hi,ann:after typing)");
    }
}
