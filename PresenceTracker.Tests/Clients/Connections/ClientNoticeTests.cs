using System.Threading.Channels;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Messages;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Sessions;
using PresenceTracker.Tests.Library.Diagnostics;
using PresenceTracker.Tests.SignalR.Access;

namespace PresenceTracker.Tests.Clients.Connections;

/// <summary>Error codes and the server's notices in the .NET client.</summary>
public sealed class ClientNoticeTests : IAsyncLifetime
{
    private const string Topic = "room:1";

    private readonly Channel<string?> _events = Channel.CreateUnbounded<string?>();
    private readonly Members _members = new();
    private HubApp _app = null!;
    private HubConnection _connection = null!;
    private PresenceHubClient _client = null!;
    private PresenceRoom _room = null!;

    public async Task InitializeAsync()
    {
        _members.Add("ann");
        _app = await HubApp.StartInMemoryAsync(map: HubApp.SignInByQuery, authorizer: _members, configure: options =>
            options.ConnectionQueueBytesMax = 64 * 1024
        );
        _connection = InMemoryServers.ConnectionBuilder().WithUrl(new Uri(_app.Hub, "?user=ann")).Build();
        _client = new PresenceHubClient(_connection);
        _room = new PresenceRoom(_client, Topic);
        _room.MessageReceived += _ => { };
        _room.MessagesMissed += topic => _events.Writer.TryWrite($"missed {topic}");
        _room.Refused += refused => _events.Writer.TryWrite($"{refused.GetErrorCode()}: {refused.Message}");
        await _client.StartAsync().InTime();
        await _room.JoinAsync().InTime();
    }

    public async Task DisposeAsync()
    {
        await _client.DisposeAsync();
        await _app.DisposeAsync();
    }

    [Fact]
    public async Task A_rejection_is_a_plain_HubException_with_the_servers_message_and_code()
    {
        var refused = await Assert.ThrowsAsync<HubException>(() => new PresenceRoom(_client, Tracker.BansTopic).WatchAsync().InTime());

        Assert.Equal(
            (PresenceErrorCodes.ReservedName, "The topic 'presence:bans' is reserved."),
            (refused.GetErrorCode(), refused.Message)
        );
    }

    [Fact]
    public async Task Ended_subscriptions_are_reported_with_their_code_and_resume_when_access_returns()
    {
        var friendsEnded = new TaskCompletionSource<string?>(TaskCreationOptions.RunContinuationsAsynchronously);
        _client.Friends.Refused += refused => friendsEnded.TrySetResult(refused.GetErrorCode());
        _client.Friends.Add("ann");
        _client.Friends.Add("bob");
        await Expect.UntilAsync(() => _client.Friends.Online.Contains("ann"), "the friends list");

        _members.Remove("ann");
        await _app.Tracker.ReauthorizeAsync("ann");

        Assert.Equal("Forbidden: Members only.", await NextEventAsync());
        Assert.Equal("Forbidden", await friendsEnded.Task.InTime());
        Assert.False(_app.Tracker.IsOnline("ann"));

        _members.Add("ann");
        await _app.Tracker.TrackAsync("elsewhere", "bob", Owner.Connection("bob"));
        while (await NextEventAsync() is var next && next != $"missed {Topic}")
            Assert.Equal("Forbidden: Members only.", next);
        await Expect.UntilAsync(() => _app.Tracker.IsOnline("ann") && _client.Friends.Online.Contains("bob"), "both to resume");
    }

    [Fact]
    public async Task Missed_messages_are_reported_when_the_server_drops_them_and_the_connection_stays_open()
    {
        using var metrics = new MeterProbe(_app.Tracker.Self.Address);
        var connectionId = _connection.ConnectionId;

        await MessageBurst.UntilDroppedAsync(_app.Tracker, Topic, metrics);

        Assert.Equal($"missed {Topic}", await NextEventAsync());
        Assert.Equal(connectionId, _connection.ConnectionId);
    }

    [Fact]
    public async Task A_gap_in_one_topic_is_reported_without_examining_the_other_topics()
    {
        var other = new PresenceRoom(_client, "room:2");
        other.MessageReceived += message => _events.Writer.TryWrite(message.Name);
        other.MessagesMissed += topic => _events.Writer.TryWrite($"missed {topic}");
        await other.JoinAsync().InTime();
        var examined = new HashSet<ulong>();
        var recording = EqualityComparer<ulong>.Create(
            (left, right) => left == right,
            group =>
            {
                examined.Add(group);
                return group.GetHashCode();
            }
        );
        var groups = new HashSet<ulong>(recording) { LocalGroups.HashOf("", Topic) };

        _app.Services.GetRequiredService<SessionRegistry>().Messages.ReportPossibleGap(groups);

        Assert.Equal($"missed {Topic}", await NextEventAsync());
        await _app.Tracker.PublishAsync("room:2", "hello", 1);
        Assert.Equal("hello", await NextEventAsync());
        Assert.Single(examined);
    }

    [Fact]
    public async Task Missed_messages_are_reported_after_a_reconnect()
    {
        await _connection.StopAsync();

        Assert.Equal($"missed {Topic}", await NextEventAsync());
    }

    [Fact]
    public async Task A_handler_that_is_added_while_calls_are_rate_limited_starts_to_receive_and_is_notified_of_the_gap()
    {
        var time = new FakeTimeProvider();
        await using var app = await HubApp.StartInMemoryAsync(
            add: services => services.AddSingleton<TimeProvider>(time),
            configure: options => options.CallsBurst = 1
        );
        using var metrics = new MeterProbe(app.Tracker.Self.Address);
        await using var client = new PresenceHubClient(InMemoryServers.ConnectionBuilder().WithUrl(app.Hub).Build());
        var room = new PresenceRoom(client, Topic);
        room.MessagesMissed += topic => _events.Writer.TryWrite($"missed {topic}");
        await client.StartAsync().InTime();
        await room.WatchAsync().InTime();

        room.MessageReceived += message => _events.Writer.TryWrite(message.Name);
        await Expect.UntilAsync(() => metrics.Read("presence.clients.refused", "code=RateLimited") > 0, "the call to be rejected");
        time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal($"missed {Topic}", await NextEventAsync());
        await app.Tracker.PublishAsync(Topic, "hello", 1);
        Assert.Equal("hello", await NextEventAsync());
    }

    [Fact]
    public async Task A_room_whose_presence_is_removed_reports_the_reason_and_can_be_joined_again()
    {
        await _app.Tracker.UntrackKeyAsync(Topic, "ann", "spam");

        Assert.Equal("Disconnected: spam", await NextEventAsync());
        Assert.Equal(PresenceSubscriptionStatus.Failed, _room.Status);
        Assert.Equal("NotJoined", (await Assert.ThrowsAsync<HubException>(() => _room.UpdateAsync(new { n = 2 }))).GetErrorCode());
        await _room.JoinAsync().InTime();
        Assert.Single(_app.Tracker.List(Topic));
    }

    private Task<string?> NextEventAsync() => _events.Reader.ReadAsync().AsTask().InTime();
}
