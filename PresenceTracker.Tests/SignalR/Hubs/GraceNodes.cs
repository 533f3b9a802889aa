using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>
/// Two shared nodes. The leave grace of <see cref="Long"/> outlasts any test, and that of <see cref="Short"/> expires quickly.
/// </summary>
public sealed class GraceNodes : IAsyncLifetime
{
    internal static readonly TimeSpan ShortGrace = TimeSpan.FromMilliseconds(300);

    // With one shard, all writes are processed in order.
    private const string Shards = "presence.shards = 1";

    private int _topics;

    internal HubApp Long { get; private set; } = null!;

    internal HubApp Short { get; private set; } = null!;

    /// <summary>The open WebSockets of <see cref="Long"/>.</summary>
    internal OpenWebSockets Connections { get; } = new();

    public async Task InitializeAsync()
    {
        Long = await HubApp.StartInMemoryAsync($"{Shards}, presence.leave-grace = 1 h", add: services =>
            services.AddSingleton<IStartupFilter>(Connections)
        );
        Short = await HubApp.StartInMemoryAsync($"{Shards}, presence.leave-grace = {ShortGrace.TotalMilliseconds} ms", Long);
    }

    public async Task DisposeAsync()
    {
        await Short.DisposeAsync();
        await Long.DisposeAsync();
    }

    /// <summary>Waits until <see cref="Long"/> has this many connections and has processed the loss of the others.</summary>
    internal async Task WaitForDisconnectsAsync(int connectionsLeft)
    {
        await Connections.UntilAsync(connectionsLeft);

        // Untracking an owner is queued after the lost connections, so it acts as a barrier.
        var owner = Owner.Connection("last");
        await Long.Tracker.TrackAsync(NewTopic(), "last", owner);
        await Long.Tracker.UntrackAsync(owner).InTime();
    }

    public string NewTopic() => $"room:{Interlocked.Increment(ref _topics)}";
}

/// <summary>Counts the WebSocket requests that an application is still handling. Thread-safe.</summary>
internal sealed class OpenWebSockets : IStartupFilter
{
    private int _count;

    public int Count => Volatile.Read(ref _count);

    public Task UntilAsync(int count) => Expect.UntilAsync(() => Count == count, $"{count} WebSockets", () => $"there are {Count}");

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) =>
        app =>
        {
            app.Use(
                async (context, handle) =>
                {
                    if (!context.Request.Headers.ContainsKey("Sec-WebSocket-Key"))
                    {
                        await handle(context);
                        return;
                    }

                    Interlocked.Increment(ref _count);
                    try
                    {
                        await handle(context);
                    }
                    finally
                    {
                        Interlocked.Decrement(ref _count);
                    }
                }
            );
            next(app);
        };
}
