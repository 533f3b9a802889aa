using System.Reflection;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.Tests.Clients.Compatibility;

/// <summary>What the .NET client expects of SignalR's client, and how it works if a private field is missing.</summary>
public sealed class SignalRContractTests : IAsyncLifetime
{
    private const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;

    private ConcurrentQueue<(string Client, string Method, bool HasIdInUrl)> Calls { get; } = [];
    private WebApplication _server = null!;

    private string Url => $"{_server.Urls.Single()}/hub";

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

    [Fact]
    public async Task The_contract_holds_with_the_referenced_version()
    {
        await SignalRContractProgram.RunAsync(Url).InTime();

        await AssertRenewedAndIdentifiedAsync("built", "passed");
    }

    [Fact]
    public async Task A_connection_that_the_client_builds_needs_no_private_field()
    {
        HubConnection connection = null!;
        object?[] fieldsAsBuilt = [];
        var builder = BuilderFor("built");
        builder.Services.AddSingleton(services =>
        {
            // The connection keeps empty services, so a client that read them would find no token callback.
            connection = new HubConnection(
                services.GetRequiredService<IConnectionFactory>(),
                services.GetRequiredService<IHubProtocol>(),
                services.GetRequiredService<EndPoint>(),
                new ServiceCollection().BuildServiceProvider(),
                NullLoggerFactory.Instance
            );
            fieldsAsBuilt = ValuesOfFields(connection);
            return connection;
        });
        await using var client = new PresenceHubClient(() => builder, options: null, defaultLogger: null);

        client.Start();
        await new PresenceRoom(client, "lobby").JoinAsync("ann").InTime();

        await AssertRenewedAndIdentifiedAsync("built");
        Assert.Equal(fieldsAsBuilt, ValuesOfFields(connection));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Fields_with_another_name_or_type_are_logged_and_a_renewal_reconnects(bool haveAnotherType)
    {
        var connection = BuilderFor("passed").Build();
        var fieldsAsBuilt = ValuesOfFields(connection);
        var otherField = haveAnotherType
            ? typeof(HubConnection).GetFields(Private).First(field => field.FieldType == typeof(ILogger))
            : null;
        var transport = new SignalRTransport(HubConnectionInternals.PartsOf(connection, _ => otherField), TimeProvider.System);
        using var log = new RecordingLoggerProvider(category: "");
        var options = new PresenceHubClientOptions { Logger = log.CreateLogger("client") };
        await using var client = new PresenceHubClient(transport, options, TimeProvider.System, new Random(1));
        var (level, text) = await log.NextAsync();
        Assert.Equal(LogLevel.Warning, level);
        Assert.Contains("_serviceProvider, _connectionFactory, _protocol", text);

        client.Start();
        var room = new PresenceRoom(client, "lobby");
        await room.JoinAsync("ann").InTime();
        var before = connection.ConnectionId;
        await client.RenewTokenAsync().InTime();

        await Expect.UntilAsync(
            () => connection.ConnectionId != before && room.Status == PresenceSubscriptionStatus.Active,
            "the room to be rejoined on another connection"
        );
        Assert.Contains(("passed", "IdentifyPresenceClient", false), Calls);
        Assert.Equal(fieldsAsBuilt, ValuesOfFields(connection));
    }

    [Fact]
    public void Only_one_file_of_the_client_packages_uses_private_members() =>
        Assert.Equal(
            ["PresenceTracker.SignalR.Client/Connections/HubConnectionInternals.cs"],
            from file in Repository.SourceFiles()
            where file.Split('/')[0] is "PresenceTracker.SignalR.Client" or "PresenceTracker.Blazor" or "PresenceTracker.Blazor.Client"
            let text = Repository.Read(file)
            where text.Contains("NonPublic", StringComparison.Ordinal) || text.Contains("UnsafeAccessor", StringComparison.Ordinal)
            select file
        );

    private static object?[] ValuesOfFields(HubConnection connection) =>
        Array.ConvertAll(["_serviceProvider", "_connectionFactory", "_protocol"], name =>
            typeof(HubConnection).GetField(name, Private)!.GetValue(connection)
        );

    private IHubConnectionBuilder BuilderFor(string client) =>
        new HubConnectionBuilder().WithUrl($"{Url}?client={client}", http =>
            http.AccessTokenProvider = () => Task.FromResult<string?>("token")
        );

    // A client asks for the token's lifetime only if it has found the token callback.
    private Task AssertRenewedAndIdentifiedAsync(params string[] clients) =>
        Expect.UntilAsync(
            () => clients.All(client => Calls.Contains((client, "RenewPresenceToken", true))),
            "each client to ask for its token's lifetime, on a connection with its ID in the URL"
        );

    /// <summary>Lists every topic as empty, and sends an event of the application after each join.</summary>
    private sealed class RecordingHub(SignalRContractTests test) : Hub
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
