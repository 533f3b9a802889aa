using PresenceTracker.Tests.Storage;

namespace PresenceTracker.EndToEndTests.Storage;

public sealed class PostgreSqlStoreTests(PostgresServer server) : IClassFixture<PostgresServer>, IAsyncLifetime
{
    private string _url = "";
    private StoreContract _contract = null!;

    [PostgresFact]
    public Task Any_text_round_trips() => _contract.TextRoundTripsAsync();

    [PostgresFact]
    public Task Nodes_that_start_and_write_together_converge() => _contract.ConcurrentNodesConvergeAsync();

    [PostgresFact]
    public Task A_heartbeat_dates_the_online_rows_of_its_node() => _contract.HeartbeatDatesOnlineRowsAsync();

    [PostgresFact]
    public Task Only_expired_rows_are_deleted() => _contract.OnlyExpiredRowsAreDeletedAsync();

    [PostgresFact]
    public async Task A_database_of_schema_version_1_opens_and_other_data_is_rejected()
    {
        await PostgresServer.ExecuteAsync(_url, Repository.Read("PresenceTracker.Tests", "Data", "Stores", "version-1.postgres.sql"));
        await _contract.AssertRejectedAsync("belongs to the cluster 'presence'", cluster: "staging");
        await PostgresServer.ExecuteAsync(_url, "UPDATE presence_schema SET version = 2");
        await _contract.AssertRejectedAsync("schema version 2");
        await PostgresServer.ExecuteAsync(_url, "UPDATE presence_schema SET version = 1");

        await _contract.Version1OpensAsync();

        await PostgresServer.ExecuteAsync(_url, "DROP TABLE presence_bans");
        await _contract.AssertRejectedAsync("damaged");
    }

    public async Task InitializeAsync()
    {
        _url = await server.CreateDatabaseAsync();
        _contract = new StoreContract(() => new PostgreSqlTrackerStore(_url));
    }

    public async Task DisposeAsync() => await _contract.DisposeAsync();
}
