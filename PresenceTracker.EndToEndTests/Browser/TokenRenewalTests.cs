using PresenceTracker.EndToEndTests.Clients;
using PresenceTracker.SignalR.Client;
using PresenceTracker.Subscriptions;
using PresenceTracker.Tests.Clients;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>
/// A Node.js backend that issues tokens, two Hosts, a browser for each JavaScript client, and the .NET client. The tokens last a few
/// seconds, which a connection attempt on a busy machine can exceed.
/// </summary>
public sealed class TokenRenewalTests(Chromium chromium) : IClassFixture<Chromium>
{
    private const string Topic = "realtime:room";
    private const string ShortTokenSeconds = "4";
    private const string LongTokenSeconds = "600";

    private static readonly string[] Everyone = ["dotnet", "ours", "phoenix", "supabase"];

    [BrowserAndNpmFact]
    public async Task Users_get_only_their_rooms_and_names_and_stay_listed_through_renewals_a_key_rotation_and_an_issuer_outage()
    {
        await using var program = new ConsoleProcess("node", Path.Combine(ThirdPartyClients.Folder, "token-backend.mjs"));
        var issuer = (await program.PrintsAsync("^issuer (.*)$")).Groups[1].Value;
        string[] options =
        [
            "--jwt-issuer",
            issuer,
            "--jwt-audience",
            "presence",
            "--hub-connection-queue-bytes-max",
            "65536",
            "--leave-grace",
            "8s",
        ];
        await using var first = await HostNode.StartAsync(options);
        await using var second = await HostNode.StartAsync([.. options, "--seeds", first.Tracker.Self.Address]);
        await using var ours = await OpenAsync(first, "ours", "@microsoft/signalr/dist/browser/signalr.min.js");
        await using var phoenix = await OpenAsync(second, "phoenix", "phoenix/priv/static/phoenix.mjs");
        await using var supabase = await OpenAsync(second, "supabase", "@supabase/supabase-js/dist/umd/supabase.js");
        User[] users = [ours, phoenix, supabase];
        await first.Tracker.TrackAsync("realtime:own-dotnet", "dotnet", Owner.Connection("dotnet"));
        await Task.WhenAll(users.Select(CheckAccessAsync));
        Assert.All([first, second], host => Assert.Empty(host.Tracker.List(Topic).Keys));

        using var backend = new HttpClient { BaseAddress = new Uri(issuer) };
        await using var dotnet = new PresenceHubClient(
            new HubConnectionBuilder()
                .WithUrl(first.Hub, http =>
                    http.AccessTokenProvider = () => backend.GetStringAsync($"/token?user=dotnet&seconds={ShortTokenSeconds}")!
                )
                .Build()
        );
        ConcurrentQueue<string?> closeCodes = [];
        dotnet.Disconnected += error => closeCodes.Enqueue((error as HubException)?.GetErrorCode() ?? error?.ToString());
        await using var onFirst = await first.Tracker.SubscribeAsync(Topic);
        await using var onSecond = await second.Tracker.SubscribeAsync(Topic);
        using var end = new CancellationTokenSource();
        var leaves = Task.WhenAll(LeavesAsync(onFirst, end.Token), LeavesAsync(onSecond, end.Token));
        await dotnet.StartAsync().InTime();
        await new PresenceRoom(dotnet, Topic).JoinAsync().InTime();
        await Task.WhenAll(users.Select(user => user.JoinAsync("room", Topic, user.Id, ShortTokenSeconds)));

        // Two expiries after each step, because a client may already hold the token for its next connection.
        await WaitForTokenExpiriesAsync(1);
        (await backend.PostAsync("/rotate", null)).EnsureSuccessStatusCode();
        await WaitForTokenExpiriesAsync(2);
        (await backend.PostAsync("/outage", null)).EnsureSuccessStatusCode();
        await WaitForTokenExpiriesAsync(2);

        await Task.WhenAll(users.Select(user => user.ListsAsync("room", Everyone)));
        await end.CancelAsync();
        Assert.Equal([], (await leaves).SelectMany(keys => keys));
        Assert.All([first, second], host => Assert.Equal(Everyone, host.Tracker.List(Topic).Keys));

        // Our clients renew on the open connection. With tokens this short, a renewal can come too late, and they reconnect instead.
        Assert.Empty(closeCodes.Except([PresenceErrorCodes.TokenExpired]));
        Assert.Equal(["joined"], (await ours.EventsAsync("room")).Except(["closed: TokenExpired", "missed"]));
        await CheckNoticesAsync(ours, first.Tracker);

        async Task<User> OpenAsync(HostNode host, string id, string library) =>
            new(id, await ThirdPartyClientPage.OpenAsync(chromium, host.Url, "token-page.js", library, $"user={id}&backend={issuer}"));

        // All tokens have the same lifetime, and these two clients rejoin at each expiry.
        Task WaitForTokenExpiriesAsync(int times) =>
            Task.WhenAll(phoenix.RejoinsAsync("room", times), supabase.RejoinsAsync("room", times));
    }

    private static async Task CheckAccessAsync(User user)
    {
        await user.JoinAsync("own", $"realtime:own-{user.Id}", user.Id, LongTokenSeconds);
        await user.JoinAsync("foreign", "realtime:own-dotnet", user.Id, LongTokenSeconds);
        await user.JoinAsync("impostor", Topic, "dotnet", LongTokenSeconds);

        await user.ListsAsync("own", [user.Id]);
        await user.ReportsAsync("foreign", "Forbidden");
        await user.ListsAsync("foreign", []);

        // supabase-js does not report why a track call was rejected.
        await user.ReportsAsync("impostor", user.Id == "supabase" ? "track rejected" : "Forbidden");
    }

    /// <summary>The notices that only our client understands.</summary>
    private static async Task CheckNoticesAsync(User user, Tracker tracker)
    {
        const string Own = "realtime:own-ours";
        using var metrics = new MeterProbe(tracker.Self.Address);
        await MessageBurst.UntilDroppedAsync(tracker, Own, metrics);
        await user.ReportsAsync("own", "missed");

        // Only watches, because the connection of a user who is present would be closed instead.
        await user.JoinAsync("watcher", Topic, key: "", LongTokenSeconds);
        await user.ReportsAsync("watcher", "joined");
        await tracker.BanAsync("ours", TimeSpan.FromHours(1), "spam", Topic);
        await user.ReportsAsync("watcher", "Banned");
        string[] events = [.. await user.EventsAsync("own"), .. await user.EventsAsync("watcher")];
        Assert.DoesNotContain(events, reported => reported.StartsWith("closed", StringComparison.Ordinal));
    }

    /// <returns>The keys that lost their last presence, even for a moment.</returns>
    private static async Task<List<string>> LeavesAsync(Subscription subscription, CancellationToken end)
    {
        List<string> left = [];
        try
        {
            await foreach (var diff in subscription.Diffs(end))
                left.AddRange(diff.KeysLeft);
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            // The test is over.
        }

        return left;
    }

    /// <summary>A page of <c>token-page.js</c>. Each of its connections has a name.</summary>
    private sealed record User(string Id, ThirdPartyClientPage Page) : IAsyncDisposable
    {
        public Task JoinAsync(string name, string topic, string key, string seconds) => Page.InvokeAsync("join", name, topic, key, seconds);

        public async Task<string[]> EventsAsync(string name) => (await Page.InvokeAsync("events", name)).Deserialize<string[]>()!;

        public Task ReportsAsync(string name, string expected) => UntilAsync("events", name, events => events.Contains(expected));

        public Task ListsAsync(string name, string[] keys) => UntilAsync("list", name, listed => listed.SequenceEqual(keys));

        public async Task RejoinsAsync(string name, int times)
        {
            var expected = Math.Max(1, JoinsIn(await EventsAsync(name))) + times;
            await UntilAsync("events", name, events => JoinsIn(events) >= expected);

            static int JoinsIn(string[] events) => events.Count(reported => reported == "joined");
        }

        public async ValueTask DisposeAsync() => await Page.Page.Context.CloseAsync();

        private Task<TimeSpan> UntilAsync(string command, string name, Func<string[], bool> holds) =>
            Eventually.HoldsAsync($"the {command} of {Id} on the connection '{name}'", Expect.WaitTimeout, async () =>
                (await Page.InvokeAsync(command, name)).Deserialize<string[]>()! is var seen && holds(seen) ? null : string.Join(", ", seen)
            );
    }
}
