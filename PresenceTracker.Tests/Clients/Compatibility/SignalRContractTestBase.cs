using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;

namespace PresenceTracker.Tests.Clients.Compatibility;

/// <summary>The setup that <see cref="SignalRContractTests"/> shares with the end-to-end tests.</summary>
public abstract class SignalRContractTestBase : IAsyncLifetime
{
    private protected ConcurrentQueue<(string Client, string Method, bool HasIdInUrl)> Calls { get; } = [];
    private WebApplication _server = null!;

    private protected string Url => $"{_server.Urls.Single()}/hub";

    public Task InitializeAsync()
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        builder.Services.AddSingleton(this).AddSignalR();
        _server = builder.Build();
        _server.MapHub<RecordingHub>("/hub");
        return _server.StartAsync();
    }

    public async Task DisposeAsync() => await _server.DisposeAsync();

    // A client asks for the token's lifetime only if it has found the token callback.
    private protected Task AssertRenewedAndIdentifiedAsync(params string[] clients) =>
        Expect.UntilAsync(
            () => clients.All(client => Calls.Contains((client, "RenewPresenceToken", true))),
            "each client to ask for its token's lifetime, on a connection with its ID in the URL"
        );

    /// <summary>Lists every topic as empty, and sends an event of the application after each join.</summary>
    private sealed class RecordingHub(SignalRContractTestBase test) : Hub
    {
        public async Task Join(string topic, string _1, JsonElement _2)
        {
            await Watch(topic);
            await Clients.Caller.SendAsync("invited");
        }

        public Task Watch(string topic) => Clients.Caller.SendAsync("presence_state", topic, new JsonObject());

        public void RenewPresenceToken(string? _) => Record(nameof(RenewPresenceToken));

        public void IdentifyPresenceClient(string _) => Record(nameof(IdentifyPresenceClient));

        private void Record(string method)
        {
            var query = Context.GetHttpContext()!.Request.Query;
            test.Calls.Enqueue(($"{query["client"]}", method, query.ContainsKey("presence_client")));
        }
    }
}
