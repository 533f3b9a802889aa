using System.Net.Sockets;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.Tests.Clients;

/// <summary>The client for .NET, while its server is not there.</summary>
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
    public async Task A_server_that_comes_back_is_found_again_also_if_a_handler_takes_its_time()
    {
        var late = new TaskCompletionSource();
        _client.Disconnected += _ => late.Task.Wait(Expect.WaitTimeout);
        _client.Start();
        await new PresenceRoom(_client, Topic).JoinAsync("alice").InTime();

        await RestartAsync();

        await Expect.UntilAsync(() => _app.Tracker.List(Topic).Contains("alice"), "alice to be back");
        late.SetResult();
    }

    [Fact]
    public async Task A_server_that_starts_after_the_client_is_found()
    {
        var failed = new TaskCompletionSource<Exception?>();
        _client.Disconnected += error => failed.TrySetResult(error);
        Task joined = Task.CompletedTask;

        await RestartAsync(meanwhile: async () =>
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
    public async Task Disposing_it_ends_an_attempt_to_connect_that_gets_no_answer()
    {
        var silence = new Silence();
        var client = new PresenceHubClient(
            new HubConnectionBuilder().WithUrl(_app.Hub, options => options.HttpMessageHandlerFactory = _ => silence).Build()
        );
        client.Start();
        await silence.Asked.Task.InTime();

        await client.DisposeAsync().AsTask().InTime();
    }

    [Fact]
    public async Task A_start_that_is_awaited_fails_with_its_first_attempt_and_can_be_repeated()
    {
        var isReachable = false;
        await using var client = new PresenceHubClient(
            new HubConnectionBuilder()
                .WithUrl(_app.Hub, options =>
                    options.AccessTokenProvider = () => isReachable ? Task.FromResult<string?>("") : throw new IOException("no way there")
                )
                .Build()
        );
        var room = new PresenceRoom(client, Topic);

        var failed = await Assert.ThrowsAnyAsync<Exception>(() => client.StartAsync().InTime());
        Assert.Contains("no way there", failed.ToString(), StringComparison.Ordinal);
        isReachable = true;
        await client.StartAsync().InTime();
        await room.JoinAsync("alice").InTime();

        Assert.Equal(["alice"], _app.Tracker.List(Topic).Keys);
        await Assert.ThrowsAsync<InvalidOperationException>(() => client.StartAsync());
    }

    [Fact]
    public async Task A_start_that_is_awaited_fails_at_a_server_that_never_answers()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var time = new FakeTimeProvider();
        var connection = new HubConnectionBuilder()
            .WithUrl($"http://{silent.LocalEndpoint}/hub", HttpTransportType.WebSockets, http => http.SkipNegotiation = true)
            .Build();
        await using var client = new PresenceHubClient(new SignalRTransport(connection), options: null, time, new Random(1));
        var started = client.StartAsync();
        using var accepted = await silent.AcceptSocketAsync().InTime();

        time.Advance(TimeSpan.FromSeconds(15));

        var failed = await Assert.ThrowsAsync<TimeoutException>(() => started.InTime());
        Assert.Equal("The server did not respond within 15 s.", failed.Message);
    }

    [Fact]
    public async Task A_connection_that_the_application_has_started_is_taken_as_it_is()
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
        await using var client = new PresenceHubClient(new SignalRTransport(connection), options: null, time, new Random(1));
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

    private async Task RestartAsync(Func<Task>? meanwhile = null)
    {
        var url = _app.Url;
        await _app.DisposeAsync();
        await (meanwhile?.Invoke() ?? Task.CompletedTask);
        _app = await HubApp.StartAsync(url: url.ToString());
    }

    private sealed class Silence : HttpMessageHandler
    {
        public TaskCompletionSource Asked { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Asked.TrySetResult();
            return new TaskCompletionSource<HttpResponseMessage>().Task.WaitAsync(cancellationToken);
        }
    }
}
