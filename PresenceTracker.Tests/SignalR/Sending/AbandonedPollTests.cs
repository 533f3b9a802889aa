using Microsoft.Extensions.Time.Testing;

namespace PresenceTracker.Tests.SignalR.Sending;

/// <summary>A long-polling client that disappears while it receives a large response.</summary>
public sealed class AbandonedPollTests : WebServerTest
{
    private readonly FakeTimeProvider _time = new();
    private HubApp _app = null!;

    [Fact]
    public async Task The_session_ends_when_the_client_aborts_a_response()
    {
        var client = await JoinLargeRoomAsync();

        client.Dispose();

        await Expect.UntilAsync(() => !_app.Tracker.IsOnline("gone"), "the user to leave");
    }

    [Fact]
    public async Task The_session_ends_after_a_minute_without_a_poll()
    {
        using var client = await JoinLargeRoomAsync();

        _time.Advance(TimeSpan.FromSeconds(61));

        await Expect.UntilAsync(() => !_app.Tracker.IsOnline("gone"), "the user to leave");
    }

    /// <summary>Returns a client that has read only the start of a 4 MB state.</summary>
    private async Task<Listener> JoinLargeRoomAsync()
    {
        _app = DisposeAfterTest(
            await HubApp.StartAsync("presence.leave-grace = 0 s", add: services => services.AddSingleton<TimeProvider>(_time))
        );
        var meta = Metas.From(new { text = new string('x', 4_000) });
        await _app.Tracker.TrackManyAsync([
            .. Enumerable.Range(0, 1_000).Select(n => new TrackRequest(Room, $"u{n}", Owner.Connection("c"), meta)),
        ]);
        var client = await Listener.OpenAsync(_app.Url, Transport.LongPoll, [Room], hasSmallBuffer: true, key: "gone");
        Assert.True(_app.Tracker.IsOnline("gone"));
        return client;
    }
}
