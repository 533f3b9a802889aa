using System.Net.Sockets;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.Tests.Clients.Connections;

/// <summary>How the .NET client connects when the server is down or unresponsive.</summary>
public sealed class ClientConnectionTests : IAsyncLifetime
{
    private const string Topic = "room:1";

    private HubApp _app = null!;
    private PresenceHubClient _client = null!;

    public async Task InitializeAsync()
    {
        // Tests restart the server on this port, so it must not be one that the system can assign to another socket meanwhile.
        _app = await HubApp.StartAsync(url: $"http://127.0.0.1:{FreePorts.Take()}");
        _client = new PresenceHubClient(new HubConnectionBuilder().WithUrl(_app.Hub).Build());
    }

    public async Task DisposeAsync()
    {
        await _client.DisposeAsync();
        await _app.DisposeAsync();
    }

    [Fact]
    public async Task The_client_reconnects_to_a_restarted_server_while_an_event_handler_blocks()
    {
        var unblock = new TaskCompletionSource();
        _client.Disconnected += _ => unblock.Task.Wait(Expect.WaitTimeout);
        _client.Start();
        await new PresenceRoom(_client, Topic).JoinAsync("alice").InTime();

        await RestartAsync();

        await Expect.UntilAsync(() => _app.Tracker.List(Topic).Contains("alice"), "alice to rejoin");
        unblock.SetResult();
    }

    [Fact]
    public async Task The_client_connects_to_a_server_that_starts_later()
    {
        var failed = new TaskCompletionSource<Exception?>();
        _client.Disconnected += error => failed.TrySetResult(error);
        Task joined = Task.CompletedTask;

        await RestartAsync(whileStopped: async () =>
        {
            _client.Start();
            Assert.Throws<InvalidOperationException>(_client.Start);
            joined = new PresenceRoom(_client, Topic).JoinAsync("alice");
            Assert.IsType<HttpRequestException>(await failed.Task.InTime());
        });

        await joined.InTime();
        Assert.Equal(["alice"], _app.Tracker.List(Topic).Keys);
    }

    [Fact]
    public async Task Disposing_the_client_cancels_a_connection_attempt_that_hangs()
    {
        var handler = new HangingHandler();
        var client = new PresenceHubClient(
            new HubConnectionBuilder().WithUrl(_app.Hub, options => options.HttpMessageHandlerFactory = _ => handler).Build()
        );
        client.Start();
        await handler.RequestReceived.Task.InTime();

        await client.DisposeAsync().AsTask().InTime();
    }

    [Fact]
    public async Task StartAsync_throws_if_the_first_attempt_fails_and_can_be_called_again()
    {
        var isReachable = false;
        await using var client = new PresenceHubClient(
            new HubConnectionBuilder()
                .WithUrl(_app.Hub, options =>
                    options.AccessTokenProvider = () =>
                        isReachable ? Task.FromResult<string?>("") : throw new IOException("The token endpoint is unreachable.")
                )
                .Build()
        );
        var room = new PresenceRoom(client, Topic);

        var failed = await Assert.ThrowsAnyAsync<Exception>(() => client.StartAsync().InTime());
        Assert.Contains("The token endpoint is unreachable.", failed.ToString(), StringComparison.Ordinal);
        isReachable = true;
        await client.StartAsync().InTime();
        await room.JoinAsync("alice").InTime();

        Assert.Equal(["alice"], _app.Tracker.List(Topic).Keys);
        await Assert.ThrowsAsync<InvalidOperationException>(() => client.StartAsync());
    }

    [Fact]
    public async Task StartAsync_times_out_if_the_server_never_responds()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var time = new FakeTimeProvider();
        var connection = new HubConnectionBuilder()
            .WithUrl($"http://{silent.LocalEndpoint}/hub", HttpTransportType.WebSockets, http => http.SkipNegotiation = true)
            .Build();
        await using var client = new PresenceHubClient(
            new SignalRTransport(connection, TimeProvider.System),
            options: null,
            time,
            new Random(1)
        );
        var started = client.StartAsync();
        using var accepted = await silent.AcceptSocketAsync().InTime();

        time.Advance(TimeSpan.FromSeconds(15));

        var failed = await Assert.ThrowsAsync<TimeoutException>(() => started.InTime());
        Assert.Equal("The server did not respond within 15 s.", failed.Message);
    }

    [Fact]
    public async Task The_client_adopts_a_connection_that_is_already_open()
    {
        var connection = new HubConnectionBuilder().WithUrl(_app.Hub).Build();
        await connection.StartAsync().InTime();
        await using var client = new PresenceHubClient(connection);
        var failed = new ConcurrentQueue<Exception?>();
        client.Disconnected += failed.Enqueue;

        client.Start();

        await new PresenceRoom(client, Topic).JoinAsync("alice").InTime();
        Assert.Empty(failed);
    }

    [Fact]
    public async Task A_token_callback_that_hangs_does_not_block_the_connection_of_the_application()
    {
        var (time, hangs) = (new FakeTimeProvider(), 1);
        var connection = new HubConnectionBuilder().WithUrl(_app.Hub, http => http.AccessTokenProvider = GetToken).Build();
        await using var client = new PresenceHubClient(
            new SignalRTransport(connection, TimeProvider.System),
            options: null,
            time,
            new Random(1)
        );
        client.Start();
        await Expect.UntilAsync(() => Volatile.Read(ref hangs) == 0, "the first token request");
        var joined = new PresenceRoom(client, Topic).JoinAsync("alice");

        time.Advance(TimeSpan.FromSeconds(15));
        await Expect.UntilAsync(() => client.Error is not null, "the attempt to time out");
        time.Advance(TimeSpan.FromSeconds(1));

        await joined.InTime();

        Task<string?> GetToken() =>
            Interlocked.Exchange(ref hangs, 0) == 1 ? new TaskCompletionSource<string?>().Task : Task.FromResult<string?>(null);
    }

    [Theory]
    [InlineData("/hubs/presence")]
    [InlineData("localhost:5000/hubs/presence")]
    public void A_URL_that_is_not_absolute_is_rejected(string url) =>
        Assert.Contains(url, Assert.Throws<ArgumentException>(() => new PresenceHubClient(url)).Message, StringComparison.Ordinal);

    private async Task RestartAsync(Func<Task>? whileStopped = null)
    {
        var url = _app.Url;
        await _app.DisposeAsync();
        await (whileStopped?.Invoke() ?? Task.CompletedTask);
        _app = await HubApp.StartAsync(url: url.ToString());
    }

    private sealed class HangingHandler : HttpMessageHandler
    {
        public TaskCompletionSource RequestReceived { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            RequestReceived.TrySetResult();
            return new TaskCompletionSource<HttpResponseMessage>().Task.WaitAsync(cancellationToken);
        }
    }
}
