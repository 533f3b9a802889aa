using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.SignalR.Sending;

/// <summary>How much the kernel buffers for a slow client.</summary>
public sealed class UnsentBytesTests : WebServerTest
{
    private const int Limit = 16 * 1024;
    private const int NotSentLowWatermark = 25;

    // TCP_INFO, and the positions of tcpi_backoff and tcpi_notsent_bytes.
    private const int TcpInfo = 11;
    private const int BackoffOffset = 4;
    private const int UnsentOffset = 144;

    private readonly FakeTimeProvider _time = new();
    private Socket? _latest;

    [LinuxTheory]
    [InlineData(Transport.Hub, "/hubs/presence")]
    [InlineData(Transport.Hub, "/mapped")]
    [InlineData(Transport.Socket, "")]
    [InlineData(Transport.EventStream, "")]
    public async Task Diffs_wait_where_they_can_be_merged_although_the_kernel_has_room(Transport transport, string hub)
    {
        var app = await StartAsync();
        using var metrics = new MeterProbe(app.Tracker.Self.Address);
        using var slow = await Listener.OpenAsync(app.Url, transport, [Room], hub: hub);
        using var fast = await Listener.OpenAsync(app.Url, Transport.Socket, [Room]);

        var mostQueued = 0.0;
        for (var n = 1; n <= 400; n++)
        {
            await app.Tracker.TrackAsync(Room, $"user{n}.", Owner.Connection("c"), Metas.From(new { text = new string('x', 2_000) }));
            Assert.True(await fast.ReadUntilAsync($"user{n}."));
            mostQueued = Math.Max(mostQueued, metrics.Read("presence.feeds.queued.max"));
        }

        Assert.InRange(mostQueued, 64, 400);
        Assert.True(await slow.ReadUntilAsync("user400."));
    }

    [LinuxTheory]
    [InlineData("/hubs/presence")]
    [InlineData("/mapped")]
    public async Task The_limit_is_lifted_while_a_large_message_risks_the_send_timeout(string hub)
    {
        var app = await StartAsync();
        using var slow = await Listener.OpenAsync(app.Url, Transport.Hub, [Room], hasSmallBuffer: true, hub: hub);
        Assert.Equal(Limit, ReadLimit());

        await app.Tracker.PublishAsync(Room, "said", new string('x', 900_000) + "the end");
        await Expect.UntilAsync(IsLiftedAfterOneSecond, "the limit to be lifted");

        Assert.True(await slow.ReadUntilAsync("the end"));
        await Expect.UntilAsync(() => ReadLimit() == Limit, "the limit to be restored");
    }

    [LinuxTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_limit_stays_lifted_for_a_stalled_client_until_it_reads_again(bool readsTheStart)
    {
        var app = await StartAsync();
        using var slow = await Listener.OpenAsync(app.Url, Transport.Hub, [Room], hasSmallBuffer: true);
        _latest!.SendBufferSize = 200_000;
        await app.Tracker.PublishAsync(Room, "said", new string('x', 20_000) + "the start" + new string('x', 140_000));
        if (readsTheStart)
        {
            await WindowClosedAsync();
            Assert.True(await slow.ReadUntilAsync("the start"));
        }

        await WindowClosedAsync();
        await Expect.UntilAsync(IsLiftedAfterOneSecond, "the limit to be lifted");
        await app.Tracker.PublishAsync(Room, "said", new string('x', 100_000) + "the end");
        await Expect.UntilAsync(() => BitConverter.ToInt32(ReadTcpInfo(), UnsentOffset) > 210_000, "the kernel to take both messages");

        Assert.True(await slow.ReadUntilAsync("the end"));
        await app.Tracker.PublishAsync(Room, "said", "short");
        await Expect.UntilAsync(() => ReadLimit() == Limit, "the limit to be restored");
    }

    [LinuxTheory]
    [InlineData("/hubs/presence", false)]
    [InlineData("/derived", false)]
    [InlineData("/endless", false)]
    [InlineData("/short/presence", true)]
    [InlineData("/short/derived", true)]
    [InlineData("/short", true)]
    public async Task The_limit_is_lifted_sooner_only_on_a_route_with_a_shorter_send_timeout(string hub, bool isSooner)
    {
        var app = await StartAsync();
        using var slow = await Listener.OpenAsync(app.Url, Transport.Hub, [Room], hasSmallBuffer: true, hub: hub);
        await app.Tracker.PublishAsync(Room, "said", new string('x', 220_000) + "the end");
        await WindowClosedAsync();
        var start = _time.GetTimestamp();

        await Expect.UntilAsync(() => IsLiftedAfter(TimeSpan.FromSeconds(0.2)), "the limit to be lifted");

        Assert.Equal(isSooner, _time.GetElapsedTime(start) < TimeSpan.FromSeconds(4));
        Assert.True(await slow.ReadUntilAsync("the end"));
    }

    [LinuxTheory]
    [InlineData("/derived", Limit)]
    [InlineData("/tracked", 0)]
    [InlineData(UsersHub.Path, 0)]
    [InlineData("/other", 0)]
    public async Task An_own_hub_is_limited_only_if_it_derives_from_the_presence_hub(string hub, int limit)
    {
        var app = await StartAsync();

        using var client = await RawHubSocket.ConnectAsync(new Uri(app.Url, hub));
        await client.ReadRecordAsync();

        Assert.Equal(limit, ReadLimit());
    }

    [LinuxTheory]
    [InlineData("/hubs/presence")]
    [InlineData("/mapped")]
    public async Task A_client_is_not_evicted_for_a_large_message_that_fits_the_kernels_buffer(string hub)
    {
        // One topic gets an eighth for its copies, so the second message waits for the first.
        var app = await StartAsync(options => options.NodeQueueBytesMax = 4_000_000);
        using var slow = await Listener.OpenAsync(app.Url, Transport.Hub, [Room], hub: hub);
        await app.Tracker.PublishAsync(Room, "said", new string('x', 600_000));
        using var fast = await Listener.OpenAsync(app.Url, Transport.Hub, [Room], hub: hub);

        await app.Tracker.PublishAsync(Room, "said", new string('x', 100_000) + "the end");

        Assert.True(await fast.ReadUntilAsync("the end"));
        Assert.True(await slow.ReadUntilAsync("the end"));
    }

    private bool IsLiftedAfterOneSecond() => IsLiftedAfter(TimeSpan.FromSeconds(1));

    private bool IsLiftedAfter(TimeSpan time)
    {
        _time.Advance(time);
        return ReadLimit() == 0;
    }

    // The reply to the first window probe can still open the window.
    private Task WindowClosedAsync() => Expect.UntilAsync(() => ReadTcpInfo()[BackoffOffset] >= 2, "a second window probe");

    private byte[] ReadTcpInfo()
    {
        var info = new byte[UnsentOffset + sizeof(int)];
        _latest!.GetRawSocketOption((int)SocketOptionLevel.Tcp, TcpInfo, info);
        return info;
    }

    private int ReadLimit()
    {
        var value = new byte[sizeof(int)];
        _latest!.GetRawSocketOption((int)SocketOptionLevel.Tcp, NotSentLowWatermark, value);
        return BitConverter.ToInt32(value);
    }

    private async Task<HubApp> StartAsync(Action<PresenceHubOptions>? configure = null) =>
        DisposeAfterTest(await HubApp.StartAsync(add: Add, map: Map, configure: options =>
            {
                options.DiffWindowPerConnection = TimeSpan.Zero;
                configure?.Invoke(options);
            }));

    private void Add(IServiceCollection services)
    {
        HubApp.BatchingClock(_time)(services);
        services.AddSignalR().AddPresence<TrackedHub>();
    }

    private void Map(WebApplication app)
    {
        app.MapHub<PresenceHub>("/mapped");
        app.MapHub<OtherHub>("/other");
        app.MapHub<TrackedHub>("/tracked");
        app.MapHub<DerivedHub>("/derived");
        app.MapHub<DerivedHub>("/endless", options => options.TransportSendTimeout = Timeout.InfiniteTimeSpan);

        // SignalR measures this timeout in real time, so it must outlast a stall of the test.
        var (group, timeout) = (app.MapGroup("/short"), TimeSpan.FromSeconds(8));
        group.MapPresenceHub("/presence", options => options.TransportSendTimeout = timeout);
        group.MapHub<DerivedHub>("/derived", options => options.TransportSendTimeout = timeout);
        group.MapHub<DerivedHub>("", options => options.TransportSendTimeout = timeout);
        UsersHub.Map(app);
        app.Use(
            (context, next) =>
            {
                _latest = context.Features.Get<IConnectionSocketFeature>()!.Socket;
                return next(context);
            }
        );
    }

    private sealed class OtherHub : Hub;

    private sealed class TrackedHub : Hub;

    private sealed class DerivedHub(HubPresence presence) : PresenceHub(presence);
}
