using PresenceTracker.SignalR.Client;
using PresenceTracker.Tests.Clients.Model;
using static PresenceTracker.SignalR.Client.PresenceSubscriptionStatus;

namespace PresenceTracker.Tests.Clients.Connections;

/// <summary>The timeouts, retries and order of calls of the .NET client, on virtual time.</summary>
public sealed class ClientRecoveryTests
{
    [Fact]
    public void A_token_callback_that_hangs_is_called_again_after_15_seconds()
    {
        var (server, client, room) = Join(new());
        server.TokenFaults.Enqueue(new TaskCompletionSource<string?>().Task);

        server.DropConnection();
        server.Time.Advance(seconds: 14);
        Assert.Equal((PresenceConnectionStatus.Reconnecting, Pending), (client.Status, room.Status));

        server.Time.Advance(seconds: 3);
        Assert.Equal((PresenceConnectionStatus.Connected, Active), (client.Status, room.Status));
    }

    [Fact]
    public void Disposing_ends_all_subscriptions_and_completes_while_the_token_callback_hangs()
    {
        var (server, client, room) = Join(new());
        server.TokenFaults.Enqueue(new TaskCompletionSource<string?>().Task);
        server.DropConnection();
        server.Time.Advance(seconds: 1);

        var disposed = client.DisposeAsync().AsTask();
        server.Time.Advance(seconds: 2);

        Assert.True(disposed.IsCompletedSuccessfully);
        Assert.Equal((PresenceConnectionStatus.Stopped, Ended, Ended), (client.Status, room.Status, client.Friends.Status));
    }

    [Fact]
    public async Task A_rejoin_that_fails_temporarily_is_repeated_with_the_latest_meta()
    {
        var (server, _, room) = Join(new() { IsBasicHub = true });
        List<PresenceSubscriptionStatus> statuses = [];
        room.StatusChanged += statuses.Add;

        server.DropConnection();
        server.Errors.Enqueue(PresenceErrorCodes.InternalError);
        var updated = room.UpdateAsync(new { n = 2 });
        server.Time.Advance(seconds: 5);

        await updated.InTime();
        server.AssertTopic("lobby", new("list", """me {"n":2}"""));
        Assert.Equal([Retrying, Active], statuses.Where(status => status != Pending));
        Assert.Null(room.Error);
    }

    [Fact]
    public async Task A_call_without_a_reply_is_repeated_on_a_new_connection_after_35_seconds()
    {
        var (server, client, room) = Join(new());
        List<Exception?> causes = [];
        client.Disconnected += causes.Add;
        server.DelayNextReply(TimeSpan.FromHours(1));

        var updated = room.UpdateAsync(new { n = 2 });
        server.Time.Advance(seconds: 37);

        await updated.InTime();
        Assert.IsType<TimeoutException>(Assert.Single(causes));
    }

    [Theory]
    [InlineData(2, "ListenToTopic Join Leave")]
    [InlineData(1, "ListenToTopic Join Leave Join")]
    public async Task A_room_switch_leaves_after_the_join_unless_that_exceeds_a_limit(int topicsMax, string calls)
    {
        var (server, client, room) = Join(new() { TopicsMax = topicsMax });
        var next = new PresenceRoom(client, "next");
        next.MessageReceived += _ => { };

        var switched = Task.WhenAll(next.JoinAsync("me"), room.LeaveAsync());
        server.Time.Advance(seconds: 1);

        await switched.InTime();
        Assert.Equal(calls.Split(' '), server.Calls.Select(call => call.Split('[')[0]));
    }

    [Fact]
    public void A_final_error_is_shown_and_not_retried_until_the_meta_changes()
    {
        var (server, _, room) = Join(new() { IsBasicHub = true });
        server.DropConnection();
        server.Errors.Enqueue(PresenceErrorCodes.TooLarge);
        server.Time.Advance(seconds: 600);
        Assert.Equal((Failed, PresenceErrorCodes.TooLarge), (room.Status, room.Error?.GetErrorCode()));

        _ = room.UpdateAsync(new { n = 2 });
        server.Time.Advance(seconds: 1);

        Assert.Equal(Active, room.Status);
    }

    [Fact]
    public void Ten_second_tokens_from_a_slow_endpoint_are_renewed_on_the_open_connection()
    {
        var (server, _, _) = Join(new() { TokenLifetime = TimeSpan.FromSeconds(10), TokenDelay = TimeSpan.FromSeconds(4) });
        var connection = Assert.Single(server.Connections);

        server.Time.Advance(seconds: 60);

        Assert.Same(connection, Assert.Single(server.Connections));
        Assert.InRange(server.TokensIssued, 7, 10);
    }

    [Fact]
    public void A_failed_renewal_is_reported_and_retried_before_the_token_expires()
    {
        var (server, client, _) = Join(new() { TokenLifetime = TimeSpan.FromMinutes(5) });
        var connection = Assert.Single(server.Connections);
        List<Type> failures = [];
        client.TokenRenewalFailed += error => failures.Add(error.GetType());
        server.TokenFaults.Enqueue(Task.FromException<string?>(new IOException()));
        server.TokenFaults.Enqueue(new TaskCompletionSource<string?>().Task);
        server.Errors.Enqueue(PresenceErrorCodes.Unavailable);

        server.Time.Advance(seconds: 400);

        Assert.Equal([typeof(IOException), typeof(TimeoutException), typeof(HubException)], failures);
        Assert.Same(connection, Assert.Single(server.Connections));
    }

    [Fact]
    public void The_client_reconnects_without_backoff_if_the_server_cannot_renew_an_expired_token()
    {
        var (server, client, _) = Join(new() { IsBasicHub = true, TokenLifetime = TimeSpan.FromSeconds(10) });
        List<TimeSpan> times = [];
        client.StatusChanged += _ => times.Add(server.Time.Now);

        server.Time.Advance(seconds: 10);

        Assert.Single(times.Distinct());
        Assert.Equal(PresenceConnectionStatus.Connected, client.Status);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_room_that_stays_forbidden_requests_only_four_new_tokens(bool isBasicHub)
    {
        var (server, _, room) = Join(new() { IsBasicHub = isBasicHub });
        server.Denied = ["lobby"];

        server.DropConnection();
        server.Time.Advance(seconds: 1000);

        // The first connection and the reconnect each took one token.
        Assert.Equal((2 + 4, Retrying), (server.TokensIssued, room.Status));
    }

    [Fact]
    public void Friends_that_a_basic_hub_rejects_are_retried_one_at_a_time_and_together_after_a_reconnect()
    {
        var (server, client, _) = Join(new() { IsBasicHub = true });
        server.Denied = ["admin", "root"];

        client.Friends.Add("admin", "ann", "root");
        server.Time.Advance(seconds: 5);
        Assert.Equal(["admin ann root", "ann root", "ann", "admin ann", "ann", "ann root"], SentLists().Take(6));
        Assert.Equal(["admin", "root"], client.Friends.Rejected);

        server.Calls.Clear();
        server.DropConnection();
        server.Time.Advance(seconds: 1);
        Assert.Equal("admin ann root", SentLists().First());

        IEnumerable<string> SentLists() =>
            from call in server.Calls
            where call.StartsWith("SubscribeKeys", StringComparison.Ordinal)
            select string.Join(' ', JsonElement.Parse(call["SubscribeKeys".Length..])[0].EnumerateArray());
    }

    [Fact]
    public void A_friend_who_is_removed_while_a_basic_hub_rejects_them_can_be_added_again()
    {
        var (server, client, _) = Join(new() { IsBasicHub = true });
        client.Friends.Add("ann");
        server.Time.Advance(seconds: 1);
        server.Denied = ["cat"];
        client.Friends.Add("cat");
        client.Friends.Remove("cat");
        server.Time.Advance(seconds: 1);

        server.Denied = [];
        client.Friends.Add("cat");
        server.Time.Advance(seconds: 1);

        Assert.Equal(["ann", "cat"], Assert.Single(server.Connections).WatchedKeys);
    }

    [Fact]
    public void A_handler_that_is_added_during_an_update_receives_the_message_that_is_sent_next()
    {
        var (server, _, room) = Join(new());
        List<string> received = [];

        _ = room.UpdateAsync(new { n = 2 });
        room.MessageReceived += message => received.Add(message.Name);
        _ = room.SendAsync("hello");
        server.Time.Advance(seconds: 1);

        Assert.Equal(["hello"], received);
    }

    [Fact]
    public void Events_wait_for_the_synchronization_context()
    {
        var (server, _, room) = Join(new());
        List<(PresenceSubscriptionStatus, int)> events = [];
        room.StatusChanged += status => events.Add((status, Environment.CurrentManagedThreadId));

        _ = room.LeaveAsync();
        Assert.Empty(events);

        server.Time.Advance(seconds: 0);
        Assert.Equal([(Ended, Environment.CurrentManagedThreadId)], events);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_replaced_client_stays_disconnected_until_it_is_started_again(bool isClosedBeforeNotice)
    {
        var (server, client, room) = Join(new());
        using var counts = client.WatchCounts(["lobby"]);
        var connection = Assert.Single(server.Connections);
        List<Exception?> causes = [];
        client.Disconnected += causes.Add;

        if (isClosedBeforeNotice)
            server.DropConnection();
        connection.DeliverClosingNotice(PresenceErrorCodes.Replaced);
        server.Time.Advance(seconds: 600);

        Assert.Empty(server.Connections);
        Assert.Equal((PresenceConnectionStatus.Stopped, Failed, Failed), (client.Status, room.Status, counts.Status));
        Assert.All([causes[^1], client.Error, room.Error, counts.Error], error =>
            Assert.Equal(PresenceErrorCodes.Replaced, Assert.IsType<HubException>(error).GetErrorCode())
        );

        client.Start();
        _ = room.JoinAsync("me");
        server.Time.Advance(seconds: 1);
        Assert.Equal((Active, Active, 1), (room.Status, counts.Status, counts.Counts["lobby"].Keys));
    }

    [Fact]
    public void A_removed_presence_shows_the_reason_and_returns_only_when_the_application_joins_again()
    {
        var (server, client, room) = Join(new());
        var (component, watcher) = (new PresenceRoom(client, "game"), new PresenceRoom(client, "lobby"));
        List<string> reasons = [];
        room.Refused += error => reasons.Add(error.Message);
        component.SetDesiredState("me", new { n = 1 }, watchOnly: false);
        _ = watcher.WatchAsync();
        server.Time.Advance(seconds: 5);

        server.Connections[0].Remove("lobby");
        server.Connections[0].Remove("game");
        server.Time.Advance(seconds: 60);
        component.SetDesiredState("me", new { n = 2 }, watchOnly: false);
        server.DropConnection();
        server.Time.Advance(seconds: 60);

        Assert.False(server.IsOnline("me"));
        Assert.Equal((Failed, Failed, Active), (room.Status, component.Status, watcher.Status));
        Assert.Equal((PresenceErrorCodes.Disconnected, "Spam."), (room.Error?.GetErrorCode(), component.Error?.Message));
        Assert.Equal(["Spam."], reasons);

        _ = room.JoinAsync("me");
        server.Time.Advance(seconds: 5);
        Assert.True(server.IsOnline("me"));
    }

    [Fact]
    public void An_update_that_is_rejected_after_its_reply_is_reported_until_a_meta_is_accepted()
    {
        var (server, _, room) = Join(new());
        List<string?> refusals = [];
        room.Refused += error => refusals.Add(error.GetErrorCode());

        server.Errors.Enqueue(PresenceErrorCodes.InvalidMeta);
        server.Connections[0].RejectDeferredUpdate("lobby");
        server.Time.Advance(seconds: 60);

        Assert.Equal([PresenceErrorCodes.InvalidMeta], refusals);
        Assert.Equal(PresenceErrorCodes.InvalidMeta, room.Error?.GetErrorCode());
        _ = room.UpdateAsync(new { n = 2 });
        server.Time.Advance(seconds: 5);
        Assert.Equal(Active, room.Status);
    }

    [Fact]
    public void A_token_that_arrives_after_its_timeout_is_used_for_the_next_attempt()
    {
        var server = new SimulatedServer { TokenDelay = TimeSpan.FromSeconds(20) };
        var client = server.CreateClient();

        client.Start();
        server.Time.Advance(seconds: 21);

        Assert.Equal(PresenceConnectionStatus.Connected, client.Status);
    }

    [Theory]
    [InlineData(0, null)]
    [InlineData(60, PresenceErrorCodes.Unauthenticated)]
    public void A_sign_out_explains_failures_until_the_server_accepts_a_call(int replySeconds, string? code)
    {
        var (server, client, _) = Join(new());
        server.DelayNextReply(TimeSpan.FromSeconds(replySeconds));
        server.Connections[0].DeliverClosingNotice(PresenceErrorCodes.Unauthenticated);
        server.DropConnection();
        server.Time.Advance(seconds: 5);
        Assert.Equal(PresenceConnectionStatus.Connected, client.Status);

        server.RejectedAttempts = 100;
        server.DropConnection();
        server.Time.Advance(seconds: 5);

        Assert.NotNull(client.Error);
        Assert.Equal(code, (client.Error as HubException)?.GetErrorCode());
    }

    [Fact]
    public void ConnectNow_replaces_a_connection_only_if_it_does_not_respond()
    {
        var (server, client, room) = Join(new());
        client.ConnectNow();
        server.Time.Advance(seconds: 20);
        Assert.Single(server.Attempts);

        server.DelayNextReply(TimeSpan.FromHours(1));
        client.ConnectNow();
        server.Time.Advance(seconds: 5);

        Assert.Equal((2, Active), (server.Attempts.Count, room.Status));
    }

    [Theory]
    [InlineData(3, PresenceConnectionStatus.Connected)]
    [InlineData(1000, PresenceConnectionStatus.Stopped)]
    public async Task StartAsync_retries_for_15_seconds_while_it_is_not_admitted(int rejections, PresenceConnectionStatus status)
    {
        var server = new SimulatedServer { RejectedAttempts = rejections };
        var client = server.CreateClient();

        var started = client.StartAsync();
        server.Time.Advance(seconds: 18);

        await Task.WhenAny(started).InTime();
        Assert.Equal((status, status == PresenceConnectionStatus.Stopped), (client.Status, started.Exception is not null));
    }

    [Fact]
    public void Rejections_are_logged_with_their_topic_and_code()
    {
        using var log = new RecordingLoggerProvider("client");
        var (server, _, _) = Join(new() { Logger = log.CreateLogger("client") });

        server.Denied = ["lobby"];
        _ = server.ReauthorizeAsync();
        server.Time.Advance(seconds: 5);

        Assert.Contains("The presence hub ended the subscription to lobby with Forbidden: No access to lobby.", log.EventIds.Keys);
        Assert.Contains("The presence hub rejected Join for lobby with Forbidden: No access to lobby.", log.EventIds.Keys);
    }

    private static (SimulatedServer Server, PresenceHubClient Client, PresenceRoom Room) Join(SimulatedServer server)
    {
        var client = server.CreateClient();
        var room = new PresenceRoom(client, "lobby");
        client.Start();
        _ = room.JoinAsync("me", new { n = 1 });
        server.Time.Advance(seconds: 5);
        Assert.Equal(Active, room.Status);
        server.Calls.Clear();
        return (server, client, room);
    }
}
