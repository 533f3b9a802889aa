using Microsoft.AspNetCore.Http.Connections;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Connections;

/// <summary>A message that the application sends, without waiting, when its only node begins to stop.</summary>
[Trait(Suite.Name, Suite.Slow)]
public sealed class LastMessageTests
{
    private const int Clients = 70;

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task Every_client_of_a_lone_node_receives_it(bool usesTrackerToken, bool hasBackplane)
    {
        await using var app = await HubApp.StartAsync(
            add: services => _ = hasBackplane ? services.AddSignalR().AddPresenceBackplane() : null,
            map: app =>
            {
                var hub = app.Services.GetRequiredService<IHubContext<PresenceHub>>();
                var token = usesTrackerToken ? app.Services.GetRequiredService<Tracker>().Stopping : app.Lifetime.ApplicationStopping;
                token.Register(() => hub.Clients.All.SendAsync("Restarting"));
            }
        );
        var connections = Enumerable.Range(0, Clients).Select(n => Connect(app.Hub, n)).ToList();
        var received = connections.ConvertAll(connection =>
        {
            var message = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            connection.On("Restarting", message.SetResult);
            return message.Task;
        });
        await Task.WhenAll(connections.Select(JoinAsync)).InTime();

        await Task.Run(app.StopAsync).InTime();

        await Task.WhenAll(received).InTime();
        await Task.WhenAll(connections.Select(connection => connection.DisposeAsync().AsTask()));
    }

    [Fact]
    public async Task A_client_receives_it_after_a_write_that_was_in_progress()
    {
        IHubContext<PresenceHub> hub = null!;
        SlowToSerialize slow = null!;
        await using var app = await HubApp.StartAsync(map: app =>
        {
            (hub, slow) = (app.Services.GetRequiredService<IHubContext<PresenceHub>>(), new(app.Lifetime.ApplicationStopping));
            app.Lifetime.ApplicationStopping.Register(() => hub.Clients.All.SendAsync("Restarting"));
        });
        await using var connection = Connect(app.Hub, n: 1);
        var received = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        connection.On("Restarting", received.SetResult);
        await JoinAsync(connection).InTime();
        var writing = Task.Run(() => hub.Clients.Client(connection.ConnectionId!).SendAsync("Slow", slow));
        await slow.Started.InTime();

        await Task.Run(app.StopAsync).InTime();

        await Task.WhenAll(writing, received.Task).InTime();
    }

    private static HubConnection Connect(Uri hub, int n) =>
        new HubConnectionBuilder().WithUrl(hub, n % 10 == 0 ? HttpTransportType.ServerSentEvents : HttpTransportType.WebSockets).Build();

    private static async Task JoinAsync(HubConnection connection)
    {
        await connection.StartAsync();
        await connection.InvokeAsync("Watch", "lobby");
    }

    /// <summary>Keeps the connection's write lock until just after the shutdown has begun.</summary>
    private sealed class SlowToSerialize(CancellationToken stopping)
    {
        private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public int Value
        {
            get
            {
                _started.TrySetResult();
                stopping.WaitHandle.WaitOne(Expect.WaitTimeout);
                Thread.Sleep(50);
                return 0;
            }
        }

        internal Task Started => _started.Task;
    }
}
