using System.Reflection;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.Tests.Clients.Compatibility;

/// <summary>What the .NET client expects of SignalR's client, and how it works if a private field is missing.</summary>
public sealed class SignalRContractTests : SignalRContractTestBase
{
    private const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;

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
}
