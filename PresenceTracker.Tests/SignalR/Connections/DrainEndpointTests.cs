using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Connections;
using PresenceTracker.Tests.AkkaHosting;
using PresenceTracker.Tests.Blazor;
using PresenceTracker.Tests.SignalR.Sockets;

namespace PresenceTracker.Tests.SignalR.Connections;

/// <summary>Drains one client of each kind, with one device allowed per user. The drain runs on a fake clock.</summary>
public sealed class DrainEndpointTests : WebServerTest
{
    private static readonly string[] Users = ["blazor", "events", "moving", "phoenix", "polling", "tracked"];

    private readonly DrainClock _time = new();
    private readonly RecordingLoggerProvider _log = new("PresenceTracker.SignalR.Connections");

    [Theory]
    [InlineData(ConnectionsPerKeyPolicy.RejectNewest, false)]
    [InlineData(ConnectionsPerKeyPolicy.CloseOldest, true)]
    public async Task Users_of_every_endpoint_stay_listed_until_they_arrive(ConnectionsPerKeyPolicy policy, bool usesAkkaHosting)
    {
        var staying = await StartAsync(policy, usesAkkaHosting, first: null);
        var stopping = await StartAsync(policy, usesAkkaHosting, staying);
        var gate = stopping.Services.GetRequiredService<ConnectionGate>();
        var (moving, othersClosed) = await JoinAllAsync(stopping, attempt: 1);
        await ExpectAllOnAsync(stopping, seenBy: staying);

        var lifetime = stopping.Services.GetRequiredService<IHostApplicationLifetime>();
        var stopped = Task.Factory.StartNew(lifetime.StopApplication, TaskCreationOptions.LongRunning);
        Assert.StartsWith("Draining 6 connections", (await _log.NextAsync()).Text, StringComparison.Ordinal);
        await _time.AdvanceAsync(seconds: 2);
        Assert.Equal("Draining: 0 of 6 connections are done, and 1 are moving", (await _log.NextAsync()).Text);

        // The others are closed when the client that can move is overdue.
        await _time.AdvanceAsync(seconds: 3);
        Assert.Equal("Draining: 0 of 6 connections are done, and 6 are moving", (await _log.NextAsync()).Text);
        await othersClosed();
        await Expect.UntilAsync(() => gate.Count == 1, "only the client that can move to stay connected");

        // A write to the room follows any leave that the closed connections have caused.
        await stopping.Tracker.UntrackAsync(Room, "absent", Owner.Connection("absent"));
        await _time.AdvanceAsync(seconds: 2);
        Assert.Equal(Users, stopping.Tracker.List(Room).Keys.Order());
        Assert.Equal("Draining: 0 of 6 connections are done, and 6 are moving", (await _log.NextAsync()).Text);

        await JoinAllAsync(staying, attempt: 2);
        await ExpectAllOnAsync(staying, seenBy: stopping);
        await moving.DisposeAsync();
        await Expect.UntilAsync(() => gate.Count == 0, "the last connection to close");
        await _time.AdvanceAsync(seconds: 1);
        Assert.EndsWith("; 0 clients have not reconnected yet", (await _log.NextAsync()).Text, StringComparison.Ordinal);
        await stopped.InTime();
        await stopping.StopAsync().InTime();
        await ExpectAllOnAsync(staying, seenBy: staying);
        if (usesAkkaHosting)
            await staying.StopAsync().InTime();
    }

    private static Task ExpectAllOnAsync(HubApp app, HubApp seenBy) =>
        Expect.UntilAsync(
            () => seenBy.Tracker.List(Room) is var list && list.KeyCount == Users.Length && list.All(each => each.Node == app.Tracker.Self),
            $"all users to be on {app.Tracker.Self}"
        );

    private static async Task PollUntilClosedAsync(HttpClient http, string token)
    {
        while ((int)(await LongPollTests.PollAsync(http, token))["status"]! != 500) { }
    }

    private static void UseAkkaHosting(IServiceCollection services, HubApp? first)
    {
        var seeds = first is null ? "" : $"presence.seeds = [\"{first.Tracker.Self.Address}\"]";
        services.RemoveAll<IConfigureOptions<PresenceTrackerOptions>>();
        services.AddAkka("mine", akka =>
            akka.AddHocon($"{WithPresenceTrackerTests.Quiet}\n{seeds}", HoconAddMode.Prepend)
                .WithRemoting("127.0.0.1", 0)
                .WithPresenceTracker(options => options.LeaveGrace = TimeSpan.FromMilliseconds(1))
        );
    }

    private async Task<HubApp> StartAsync(ConnectionsPerKeyPolicy policy, bool usesAkkaHosting, HubApp? first) =>
        DisposeAfterTest(
            await HubApp.StartAsync(
                "presence.leave-grace = 1 ms",
                first,
                add: services =>
                {
                    services.AddSingleton<ILoggerProvider>(_log).AddServerSideBlazor().AddPresence();
                    UsersHub.AddTo(services, options => options.Topic = Room);
                    if (usesAkkaHosting)
                        UseAkkaHosting(services, first);
                },
                map: app =>
                {
                    UsersHub.Map(app);
                    app.MapHub<CircuitHub>("/circuit");
                },
                configure: options =>
                {
                    (options.ConnectionsPerKeyMax, options.ConnectionsPerKeyPolicy) = (1, policy);
                    if (first is not null)
                        (options.DrainClock, options.DrainTimeout) = (_time, TimeSpan.FromSeconds(20));
                }
            )
        );

    private async Task<(SignalRClient Moving, Func<Task> OthersClosed)> JoinAllAsync(HubApp app, int attempt)
    {
        var moving = await OpenAsync($"{app.Hub}?presence_move=true&presence_client=0123456789abcdef.{attempt}");
        var polling = await OpenAsync($"{app.Hub}", HttpTransportType.LongPolling);
        var events = await OpenAsync($"{app.Hub}", HttpTransportType.ServerSentEvents);
        var tracked = await OpenAsync($"{UsersHub.Path}?user=tracked");
        var blazor = await OpenAsync("/circuit");
        await Task.WhenAll(moving.JoinAsync(Room, "moving"), polling.JoinAsync(Room, "polling"), events.JoinAsync(Room, "events"));
        await Task.WhenAll(tracked.CallAsync(nameof(UsersHub.Echo), "connected"), blazor.CallAsync(nameof(CircuitHub.StartCircuit)));
        var token = await LongPollTests.OpenAsync(app.Http);
        await LongPollTests.PostAsync(app.Http, token, $$"""["1","1","{{Room}}","phx_join",{"key":"phoenix"}]""");
        await LongPollTests.PollAsync(app.Http, token);
        var phoenixClosed = PollUntilClosedAsync(app.Http, token);
        return (moving, OthersClosedAsync);

        async Task<SignalRClient> OpenAsync(string url, HttpTransportType transport = HttpTransportType.WebSockets) =>
            DisposeAfterTest(await SignalRClient.ConnectOverAsync(new Uri(app.Url, url), transport));

        async Task OthersClosedAsync()
        {
            await phoenixClosed.InTime();
            await Task.WhenAll(polling.CloseErrorAsync(), events.CloseErrorAsync(), tracked.CloseErrorAsync(), blazor.CloseErrorAsync());
        }
    }

    /// <summary>Acts as Blazor's hub does once it retains the maximum of disconnected circuits: it closes any further one.</summary>
    private sealed class CircuitHub(IServiceProvider services) : Hub
    {
        public async Task StartCircuit()
        {
            var page = new BlazorPage(services, "blazor");
            Context.Items[nameof(BlazorPage)] = page;
            await page.ConnectAsync();
            await page.Presence.JoinAsync(Room);
        }

        public override async Task OnDisconnectedAsync(Exception? exception)
        {
            await using var page = (BlazorPage)Context.Items[nameof(BlazorPage)]!;
            await page.CloseAsync();
        }
    }
}
