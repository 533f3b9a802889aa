using PresenceTracker.SignalR.Sessions;

namespace PresenceTracker.Tests.SignalR.Hubs;

public sealed class UserListBudgetTests : WebServerTest
{
    [Fact]
    public async Task A_large_user_list_is_created_only_when_there_is_room_and_after_existing_payloads()
    {
        var lists = 0;
        var app = DisposeAfterTest(
            await HubApp.StartAsync(map: UsersHub.Map, add: services => UsersHub.AddTo(services, options => options.OnUserList = (
                        client,
                        users
                    ) =>
                    {
                        Interlocked.Increment(ref lists);
                        return client.SendAsync("list", string.Join(',', users));
                    }))
        );
        var ids = Enumerable.Range(0, 500).Select(n => $"{n}".PadLeft(250, '0'));
        await app.Tracker.TrackManyAsync([.. ids.Select(id => new TrackRequest("online", id, Owner.Connection("other"), Meta.Empty))]);

        // Fill the budget for large payloads that are being written. Blockers() returns the reservations that others wait for.
        var copies = app.Services.GetRequiredService<SessionRegistry>().Budget.Copies;
        var first = copies.Reserve("first", "online", copies.Max);
        var ann = DisposeAfterTest(await UsersClient.ConnectAsync(app, "ann"));
        await Expect.UntilAsync(() => copies.Blockers().Length == 1, "the list to wait");

        using (copies.Reserve("second", "online", copies.Max))
        {
            first.Dispose();
            Assert.Equal("second", Assert.Single(copies.Blockers()).Owner);
            Assert.Equal(0, Volatile.Read(ref lists));
        }

        Assert.EndsWith(",ann", await ann.NextAsync(), StringComparison.Ordinal);
    }
}
