using Microsoft.AspNetCore.Builder;
using Microsoft.EntityFrameworkCore;
using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>An authorizer that is registered with <c>AddScoped</c>, and reads a <c>DbContext</c>.</summary>
public sealed class ScopedAuthorizerTests : WebServerTest
{
    private const string Topic = MessageSender.Topic;

    private static readonly string[] Users = [.. Enumerable.Range(0, 30).Select(number => $"user{number}")];

    private AppDb _db = null!;

    public static TheoryData<SendingEndpoint> Endpoints => [.. Enum.GetValues<SendingEndpoint>()];

    [Theory]
    [MemberData(nameof(Endpoints))]
    public async Task Thirty_members_join_and_send_at_once_and_a_revoked_one_is_rejected(SendingEndpoint endpoint)
    {
        var app = await StartAsync(validatesServices: true);

        var senders = await AllAtOnceAsync(async user =>
        {
            var sender = DisposeAfterTest(await MessageSender.ConnectAsync(app, endpoint, user));
            Assert.Null(await sender.Send("hello"));
            return sender;
        });
        Assert.Equal(Users.Length, app.Tracker.Count(Topic).Keys);

        await RevokeAsync("user0");
        Assert.Equal("Forbidden", await senders[0].Send("again").InTime());
        Assert.Null(await senders[1].Send("again").InTime());
    }

    [Theory]
    [InlineData($"/api/topics/{Topic}/presences")]
    [InlineData($"/api/topics/{Topic}/count")]
    [InlineData($"/api/topics/{Topic}/events")]
    [InlineData("/api/keys/ann")]
    public async Task Thirty_members_read_at_once_and_a_revoked_one_is_rejected(string path)
    {
        var app = await StartAsync(validatesServices: true);

        Assert.All(await AllAtOnceAsync(ReadAsync), status => Assert.Equal(HttpStatusCode.OK, status));
        await RevokeAsync("user0");
        Assert.Equal(HttpStatusCode.Forbidden, await ReadAsync("user0"));

        async Task<HttpStatusCode> ReadAsync(string user)
        {
            using var response = await app.Http.GetAsync($"{path}?user={user}", HttpCompletionOption.ResponseHeadersRead);
            return response.StatusCode;
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_revoked_member_is_removed_and_cannot_join_again(bool validatesServices)
    {
        var app = await StartAsync(validatesServices);
        DisposeAfterTest(await MessageSender.ConnectAsync(app, SendingEndpoint.Hub, "user0"));

        await RevokeAsync("user0");
        await app.Tracker.ReauthorizeAsync("user0").InTime();

        await using var again = await SignalRClient.ConnectAsync(new Uri(app.Hub, "?user=user0"));
        await again.AssertRejectedAsync("Members only.", "Join", Topic, "user0", new { });
        await Expect.UntilAsync(() => !app.Tracker.IsOnline("user0"), "the member to leave");
    }

    private static Task<T[]> AllAtOnceAsync<T>(Func<string, Task<T>> act) =>
        Task.WhenAll(Users.Select(user => Task.Run(() => act(user)))).InTime();

    private Task<int> RevokeAsync(string user) => _db.Members.Where(member => member.UserId == user).ExecuteDeleteAsync();

    private async Task<HubApp> StartAsync(bool validatesServices)
    {
        _db = DisposeAfterTest(await AppDb.CreateAsync(Users.Select(user => new AppDb.Member(Topic, user))));

        // Compiles the query, which could outlast the timeout of a check on a busy machine.
        await _db.Members.FindAsync(Topic, "nobody");
        return DisposeAfterTest(await HubApp.StartAsync(add: Add, map: Map, validatesServices: validatesServices));

        void Add(IServiceCollection services)
        {
            _db.AddTo(services).AddScoped<IPresenceAuthorizer, MembersOnly>();
            services.AddRazorComponents().AddInteractiveServerComponents().AddPresence();
        }

        static void Map(WebApplication app)
        {
            HubApp.SignInByQuery(app);
            app.MapPresenceBroadcast();
        }
    }

    private sealed class MembersOnly(AppDb db) : IPresenceAuthorizer
    {
        // FindAsync answers from the context's cache, so a shared context would never see a deletion.
        public async ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken token)
        {
            await Task.Yield();
            var member = await db.Members.FindAsync([topic, caller.UserId], token);
            return member is null ? PresenceAccess.Refused("Members only.") : PresenceAccess.Allowed;
        }

        public ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken token) =>
            MayListAsync(caller, topic, token);

        public ValueTask<PresenceAccess> MayWatchAsync(PresenceCaller caller, IReadOnlyCollection<string> keys, CancellationToken token) =>
            MayListAsync(caller, Topic, token);

        public ValueTask<PresenceAccess> MaySendAsync(
            PresenceCaller caller,
            string topic,
            string? key,
            string _,
            CancellationToken token
        ) => MayListAsync(caller, topic, token);
    }
}
