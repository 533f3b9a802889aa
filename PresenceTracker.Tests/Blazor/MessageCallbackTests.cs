using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Sessions;

namespace PresenceTracker.Tests.Blazor;

/// <summary>When a page's message callbacks run, and what happens if they are slow, throw or hang.</summary>
public sealed class MessageCallbackTests : ChatPageTest
{
    [Theory]
    [MemberData(nameof(InBothModes))]
    public async Task Callbacks_run_in_order_although_one_is_slow_and_others_throw(bool isBrowser)
    {
        await OpenAndGreetAsync(isBrowser);
        var gates = new AnswerGates();
        var slow = gates.Hold("\"slow\"");
        Chat.OnMessage = message => gates.PassAsync(message.Payload.GetRawText(), true).AsTask();

        await PublishAsync("slow");
        await slow.AskedAsync();
        await App.Tracker.PublishAsync(Room, "new_msg", new { notAString = true });
        await PublishAsync("fast");
        await TypeAsync("cat");
        await Page.ShowsOnlyAsync("typing(cat)chat(ann:hi)");
        slow.Release();

        await Page.ShowsOnlyAsync("typing(cat)chat(ann:hi,bob:slow,bob:fast)");
        Assert.IsType<JsonException>(Assert.Single(PageLog.Entries).Exception);
    }

    [Theory]
    [MemberData(nameof(InBothModes))]
    public async Task A_callback_that_is_canceled_is_logged(bool isBrowser)
    {
        await OpenAndGreetAsync(isBrowser);
        Chat.OnMessage = async message =>
        {
            if (message.As<string>() == "later")
                await Task.Yield();
            if (message.As<string>() != "fine")
                throw new TaskCanceledException("The request timed out.");
        };

        foreach (var text in (string[])["at once", "later", "fine"])
            await PublishAsync(text);

        await Page.ShowsOnlyAsync("typing()chat(ann:hi,bob:fine)");
        Assert.Equal(["The request timed out.", "The request timed out."], PageLog.Entries.Select(entry => entry.Exception?.Message));
    }

    [Theory]
    [MemberData(nameof(InBothModes))]
    public async Task A_page_gets_every_message_after_OnSubscribed_at_first_in_a_new_topic_and_after_a_gap(bool isBrowser)
    {
        var calls = 0;
        Chat.OnSubscribed = () => App.Tracker.PublishAsync(Chat.Topic!, "new_msg", $"{++calls}", sender: Chat.Topic);
        await OpenAsync(isBrowser);
        await Page.ShowsAsync("chat(room:1:1)");

        var slow = Authorizer.Gates.Hold("list room:2");
        await Chat.ActAsync(() => Chat.Topic = "room:2");
        await slow.AskedAsync();
        Assert.Equal(1, calls);
        slow.Release();
        await Page.ShowsAsync("chat(room:1:1,room:2:2)");

        App.Services.GetRequiredService<SessionRegistry>().Messages.ReportPossibleGap(groups: null);
        await Page.ShowsAsync("chat(room:1:1,room:2:2,missed,room:2:3)");
    }

    [Fact]
    public async Task OnSubscribed_is_called_again_after_it_fails()
    {
        var calls = 0;
        Chat.OnSubscribed = () => ++calls == 1 ? throw new IOException("The database is unreachable.") : PublishAsync("loaded");

        await OpenAsync(isBrowser: false);

        await Page.ShowsOnlyAsync("typing()chat(bob:loaded)");
        Assert.IsType<IOException>(Assert.Single(PageLog.Entries).Exception);
    }

    [Theory]
    [MemberData(nameof(InBothModes))]
    public async Task Messages_for_a_callback_that_hangs_are_dropped_with_a_notice(bool isBrowser)
    {
        await OpenAndGreetAsync(isBrowser);
        var hanging = HoldNextCallback();
        await PublishAsync("hangs");
        await hanging.AskedAsync();

        // The last of them finds more than 1 MiB waiting. Each typing message shows that the page has received the one before it.
        for (var count = 1; count <= 36; count++)
        {
            await PublishAsync(count < 36 ? new string('x', 30_000) : "last");
            await App.Tracker.PublishAsync(Room, "typing", new { isTyping = count % 2 == 1 }, sender: "cat");
            await Page.ShowsAsync(count % 2 == 1 ? "typing(cat)" : "typing()");
        }

        hanging.Release();
        await Page.ShowsOnlyAsync("typing()chat(ann:hi,bob:hangs,missed,bob:last)");
        Assert.Equal(LogLevel.Warning, Assert.Single(PageLog.Entries).Level);
    }

    [Theory]
    [MemberData(nameof(InBothModes))]
    public async Task A_page_that_navigates_away_sends_its_last_message_and_does_not_wait_for_a_callback(bool isBrowser)
    {
        Chat.Friends = ["bob"];
        await OpenAndGreetAsync(isBrowser);
        var hanging = HoldNextCallback();
        await PublishAsync("hangs");
        await PublishAsync("waits");
        await hanging.AskedAsync();
        await using var messages = await App.Tracker.SubscribeMessagesAsync(Room);
        Task<bool> goodbye = null!;

        await Chat.ActAsync(() => (goodbye, Chat.Topic) = (SendAsync("bye"), null));

        Assert.True(await goodbye);
        Assert.Equal("bye", (await messages.Messages().FirstAsync(message => message.Sender == "ann").AsTask().InTime()).As<string>());
        Assert.False(await SendAsync("too late"));
        await AllSubscriptionsEndAsync();

        await Chat.ActAsync(() => Chat.Topic = "room:2");
        Assert.True(await SendAsync("elsewhere"));
        await Page.ShowsAsync("chat(ann:hi,ann:elsewhere)");
        hanging.Release();
        await PublishAsync("old topic");
        Assert.True(await SendAsync("again"));
        await Page.ShowsAsync("chat(ann:hi,ann:elsewhere,bob:hangs,ann:again)");
    }

    private AnswerGates.Gate HoldNextCallback()
    {
        var gates = new AnswerGates();
        Chat.OnMessage = _ => gates.PassAsync("next", true).AsTask();
        return gates.Hold("next");
    }
}
