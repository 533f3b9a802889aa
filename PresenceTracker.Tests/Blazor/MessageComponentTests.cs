using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Blazor;

/// <summary>Which messages a page may send and receives, and in what order.</summary>
public sealed class MessageComponentTests : ChatPageTest
{
    private const string MembersOnly = """<p class="presence-removed" role="alert">Members only.</p>""";

    private string? ErrorCode => Chat.Messages.Error?.GetErrorCode();

    [Theory]
    [MemberData(nameof(InBothModes))]
    public async Task A_page_listens_before_it_joins_and_can_send_in_order_from_its_first_render(bool isBrowser)
    {
        var numbers = Enumerable.Range(1, 50).Select(number => $"{number}").ToList();
        var welcome = new Lazy<Task>(() => PublishAsync("welcome"));
        bool[] results = [];
        Authorizer.BeforeListing = () => welcome.Value;
        Chat.OnFirstRender = async () => results = await Task.WhenAll(numbers.Select(SendAsync));

        await OpenAsync(isBrowser);
        await App.Tracker.PublishAsync(Room, "other_name", "ignored");
        await PublishAsync("last");

        Assert.Equal(numbers.Select(_ => true), results);
        await Page.ShowsOnlyAsync($"typing()chat(bob:welcome,{string.Join(',', numbers.Select(number => $"ann:{number}"))},bob:last)");
    }

    [Theory]
    [MemberData(nameof(InBothModes))]
    public async Task A_page_receives_the_messages_of_a_private_topic_only_while_it_is_a_member(bool isBrowser)
    {
        Authorizer.IsListDenied = true;
        Authorizer.BeforeJoin = () => Authorizer.ListAsked.Task;

        // A browser that connects in the middle of the render would listen before it knows of the join, and report that rejection as a gap.
        var rendered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        AcceptsConnections = rendered.Task;
        await OpenAsync(isBrowser);
        rendered.SetResult();
        Assert.True(await SendAsync("hi"));
        await Page.ShowsOnlyAsync("typing()chat(ann:hi)");

        await Chat.ActAsync(() => Chat.Joins = false);
        await Page.ShowsOnlyAsync($"{MembersOnly}typing()chat(ann:hi)");
        await PublishAsync("secret");

        await Chat.ActAsync(() => Chat.Joins = true);
        await Page.ShowsOnlyAsync("typing()chat(ann:hi,missed)");
        await PublishAsync("back");
        await Page.ShowsOnlyAsync("typing()chat(ann:hi,missed,bob:back)");
    }

    [Theory]
    [InlineData(false, null)]
    [InlineData(false, Room)]
    [InlineData(true, null)]
    [InlineData(true, Room)]
    public async Task A_banned_page_neither_sends_nor_receives(bool isBrowser, string? topic)
    {
        await OpenAndGreetAsync(isBrowser);
        await using var messages = await App.Tracker.SubscribeMessagesAsync(Room);

        await App.Tracker.BanAsync("ann", TimeSpan.FromHours(1), "Spam", topic);
        await AllSubscriptionsEndAsync();

        Assert.False(await SendAsync("spam"));
        await PublishAsync("secret");
        Assert.Equal("secret", (await messages.Messages().FirstAsync().AsTask().InTime()).As<string>());
        await App.Tracker.UnbanAsync("ann", topic);
        await Page.ShowsAsync("missed");
        await PublishAsync("back");
        await Page.ShowsAsync("missed,bob:back)");
        Assert.DoesNotContain("secret", await Page.HtmlAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_circuit_whose_key_is_banned_receives_nothing_although_the_key_is_not_its_user_ID()
    {
        Chat.Key = "nickname";
        await OpenAsync(isBrowser: false);
        Assert.True(await SendAsync("hi"));
        await Page.ShowsAsync("chat(nickname:hi)");

        await App.Tracker.BanAsync("nickname", TimeSpan.FromHours(1), "Spam", Room);
        await AllSubscriptionsEndAsync();
        await PublishAsync("secret");

        await App.Tracker.UnbanAsync("nickname", Room);
        await Page.ShowsAsync("missed");
        Assert.DoesNotContain("secret", await Page.HtmlAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(InBothModes))]
    public async Task A_rejected_message_is_reported_and_the_page_keeps_working(bool isBrowser)
    {
        Chat.Joins = false;
        await OpenAsync(isBrowser, options => (options.MessagesBurst, options.MessagesPerSecond) = (4, 0.001));

        Assert.Equal((false, PresenceErrorCodes.Forbidden), (await SendAsync("not joined"), ErrorCode));
        await Page.ShowsOnlyAsync($"{MembersOnly}typing()chat()");
        await Chat.ActAsync(() => Chat.Joins = true);
        Assert.Equal((false, PresenceErrorCodes.InternalError), (await Chat.Messages.TrySendAsync("crash").InTime(), ErrorCode));
        Assert.Equal((true, null), (await SendAsync("one"), ErrorCode));
        Assert.True(await SendAsync("two"));
        await Page.ShowsOnlyAsync("typing()chat(ann:one,ann:two)");
        Assert.Equal((false, PresenceErrorCodes.RateLimited), (await SendAsync("three"), ErrorCode));
    }

    [Theory]
    [MemberData(nameof(InBothModes))]
    public async Task A_page_keeps_receiving_and_its_messages_stay_in_order_while_the_authorizer_is_slow(bool isBrowser)
    {
        await OpenAndGreetAsync(isBrowser);
        var slow = Authorizer.Gates.Hold("new_msg");

        var sending = Task.WhenAll(SendAsync("one"), SendAsync("two"));
        await slow.AskedAsync();
        await PublishAsync("meanwhile");
        await Page.ShowsOnlyAsync("typing()chat(ann:hi,bob:meanwhile)");
        slow.Release();

        Assert.DoesNotContain(false, await sending);
        await Page.ShowsOnlyAsync("typing()chat(ann:hi,bob:meanwhile,ann:one,ann:two)");
    }

    [Fact]
    public async Task A_closed_circuit_leaves_although_the_authorizer_hangs_on_its_message()
    {
        await OpenAndGreetAsync(isBrowser: false);
        var hanging = Authorizer.Gates.Hold("new_msg");
        var sending = SendAsync("stuck");
        await hanging.AskedAsync();

        await Circuit!.CloseAsync();

        Assert.Equal((false, PresenceErrorCodes.Unavailable), (await sending, ErrorCode));
        await Expect.UntilAsync(() => !App.Tracker.IsOnline("ann"), "ann to leave");
    }

    [Fact]
    public async Task A_circuit_that_reconnects_has_missed_nothing_and_sends_under_its_key()
    {
        await OpenAndGreetAsync(isBrowser: false);

        await Circuit!.LoseConnectionAsync();
        await Expect.UntilAsync(() => !App.Tracker.IsOnline("ann"), "the leave grace to end");
        await PublishAsync("meanwhile");
        await Page.ShowsAsync("bob:meanwhile");
        await Circuit.ConnectAsync();

        Assert.True(await SendAsync("back"));
        await Page.ShowsOnlyAsync("typing()chat(ann:hi,bob:meanwhile,ann:back)");
    }
}
