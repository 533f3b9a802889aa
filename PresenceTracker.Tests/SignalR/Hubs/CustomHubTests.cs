using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Hosting;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Hubs;

public sealed class CustomHubTests()
    : HubTest(hocon: "presence.leave-grace = 0 s", map: app => app.MapHub<OwnHub>(OwnHub.Path), usesSockets: true)
{
    private Uri Hub => new(App.Url, OwnHub.Path);

    [Fact]
    public async Task Any_hub_can_join_update_list_and_leave_for_its_caller()
    {
        await using var alice = await SignalRClient.ConnectAsync(Hub);
        await using var bob = await SignalRClient.ConnectAsync(Hub);
        await alice.CallAsync("Enter", Room, "alice");
        Assert.Equal(["alice"], (await alice.NextAsync()).Keys);
        await bob.CallAsync("Enter", Room, "bob");
        Assert.Equal(["alice", "bob"], (await bob.NextAsync()).Keys);
        Assert.Equal(["bob"], (await alice.NextDiffAsync()).Joins);

        var changed = (await bob.CallAsync("Change", Room, "away")).GetString()!;
        Assert.Equal([("bob", changed)], (await alice.NextDiffAsync()).JoinedRefs);
        var listed = (await alice.CallAsync("Who", Room)).GetProperty("bob").GetProperty("metas")[0];
        Assert.Equal($$"""{"status":"away","phx_ref":"{{changed}}"}""", listed.GetRawText());

        await bob.CallAsync("Exit", Room);
        Assert.Equal(["bob"], (await alice.NextDiffAsync()).Leaves);
    }

    [Fact]
    public async Task AddPresence_registers_all_required_services()
    {
        // The Development environment validates all service registrations in Build.
        var builder = WebApplication.CreateSlimBuilder(new WebApplicationOptions { EnvironmentName = Environments.Development });
        ReflectedHubCalls.AddTo(builder.Services);
        builder.Services.AddSignalR().AddPresence();

        await using var app = builder.Build();

        Assert.True(app.Services.GetRequiredService<IServiceProviderIsService>().IsService(typeof(Tracker)));
    }

    [Fact]
    public async Task Node_options_configured_after_AddPresence_take_effect()
    {
        await using var seed = PresenceNode.Start(new PresenceTrackerOptions { NodePort = 0 });
        var builder = WebApplication.CreateSlimBuilder();
        ReflectedHubCalls.AddTo(builder.Services);
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddSignalR().AddPresence();
        builder.Services.AddPresenceTracker(options =>
        {
            options.NodePort = 0;
            options.Seeds.Add(seed.Tracker.Self.Address);
        });
        await using var app = builder.Build();
        app.MapPresenceHub();
        await app.StartAsync();
        await app.Services.GetRequiredService<Tracker>().Ready.InTime();

        await using var alice = await SignalRClient.ConnectAsync(new Uri(new Uri(app.Urls.Single()), "/hubs/presence"));
        await alice.JoinAndReadStateAsync(Room, "alice");

        Assert.Equal(2, app.Services.GetRequiredService<Tracker>().Nodes.Count);
    }

    [Fact]
    public async Task Mapping_a_hub_does_not_start_the_node()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var builder = WebApplication.CreateSlimBuilder();
        ReflectedHubCalls.AddTo(builder.Services);
        builder.Services.AddPresenceTracker(options => options.NodePort = ((IPEndPoint)taken.LocalEndpoint).Port);
        builder.Services.AddSignalR().AddPresence();
        await using var app = builder.Build();

        app.MapPresenceHub();

        await Assert.ThrowsAsync<NodeStartException>(() => app.StartAsync());
    }

    [Fact]
    public async Task A_closed_connection_leaves_without_a_disconnect_handler_in_the_hub()
    {
        await using var alice = await SignalRClient.ConnectAsync(App);
        await alice.JoinAndReadStateAsync(Room, "alice");
        var bob = await SignalRClient.ConnectAsync(Hub);
        await bob.CallAsync("Enter", Room, "bob");
        Assert.Equal(["bob"], (await alice.NextDiffAsync()).Joins);

        await bob.DisposeAsync();

        Assert.Equal(["bob"], (await alice.NextDiffAsync()).Leaves);
    }

    [Fact]
    public async Task A_slow_disconnect_handler_does_not_delay_the_leave()
    {
        var database = new SlowDatabase();
        await using var app = await HubApp.StartAsync(
            "presence.leave-grace = 0 s",
            add: services => services.AddSingleton(database),
            map: app => app.MapHub<SlowHub>(SlowHub.Path)
        );
        var ann = await SignalRClient.ConnectAsync(new Uri(app.Url, SlowHub.Path));
        await ann.JoinAsync(Room, "ann");

        await ann.DisposeAsync();

        await Expect.UntilAsync(() => !app.Tracker.IsOnline("ann"), "ann to have left");
        database.IsWritten.SetResult();
        await database.IsTracked.Task.InTime();
        await Expect.UntilAsync(() => !app.Tracker.IsOnline("ann"), "the presence tracked after the disconnect to leave");
    }

    [Fact]
    public async Task A_rejected_call_returns_the_reason_to_the_client()
    {
        await using var alice = await SignalRClient.ConnectAsync(Hub);

        await alice.AssertRejectedAsync("Invalid key: 300 bytes", "Enter", Room, new string('k', 300));
        await alice.AssertRejectedAsync("has not joined room:1", "Change", Room, "away");
        Assert.Equal(JsonValueKind.Object, (await alice.CallAsync("Who", Room)).ValueKind);
    }
}

/// <summary>A hub whose disconnect handler waits for a slow database, and then tracks a presence for the closed connection.</summary>
internal sealed class SlowHub(HubPresence presence, Tracker tracker, SlowDatabase database) : PresenceHub(presence)
{
    public const string Path = "/hubs/slow";

    public override async Task OnDisconnectedAsync(Exception? exception)
    {
        await database.IsWritten.Task;
        await tracker.TrackAsync("room:late", "ann", Owner.Connection(Context.ConnectionId));
        database.IsTracked.SetResult();
    }
}

internal sealed record SlowDatabase
{
    public TaskCompletionSource IsWritten { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public TaskCompletionSource IsTracked { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}

/// <summary>An application hub that uses <see cref="HubPresence"/> without deriving from <see cref="PresenceHub"/>.</summary>
internal sealed class OwnHub(HubPresence presence) : Hub
{
    public const string Path = "/hubs/own";

    public Task<string> Enter(string room, string name) => presence.JoinAsync(Context, room, name, new { device = "phone" });

    public Task<string> Change(string room, string status) => presence.UpdateAsync(Context, room, new { status });

    public Task Exit(string room) => presence.LeaveAsync(Context, room);

    public Task<object> Who(string room) => presence.ListAsync(Context, room);

    public Task Say(string text) => Clients.All.SendAsync("said", text);
}
