using Microsoft.Data.Sqlite;

namespace PresenceTracker.Tests.Storage;

public sealed class SqliteStoreTests : IAsyncLifetime
{
    private static readonly string Version1 = Path.Combine(Repository.Root, "PresenceTracker.Tests", "Data", "Stores", "version-1.sqlite");

    private readonly TestFolder _folder = new();
    private readonly string _file;
    private readonly StoreContract _contract;

    public SqliteStoreTests()
    {
        _file = Path.Combine(_folder.FullName, "my presence.db");
        _contract = new StoreContract(() => new SqliteTrackerStore(_file));
    }

    [Fact]
    public Task Any_text_round_trips() => _contract.TextRoundTripsAsync();

    [Fact]
    public Task Nodes_that_start_and_write_together_converge() => _contract.ConcurrentNodesConvergeAsync();

    [Fact]
    public Task A_heartbeat_dates_the_online_rows_of_its_node() => _contract.HeartbeatDatesOnlineRowsAsync();

    [Fact]
    public Task Only_expired_rows_are_deleted() => _contract.OnlyExpiredRowsAreDeletedAsync();

    [Fact]
    public async Task A_file_of_schema_version_1_opens()
    {
        File.Copy(Version1, _file);
        await _contract.Version1OpensAsync();
    }

    [Theory]
    [InlineData("UPDATE presence_schema SET version = 2", "schema version 2")]
    [InlineData("UPDATE presence_schema SET cluster = CAST('staging' AS BLOB)", "belongs to the cluster 'staging'")]
    [InlineData("DROP TABLE presence_bans", "damaged")]
    [InlineData("PRAGMA journal_mode = DELETE; DROP TABLE presence_schema", "another application")]
    public async Task A_file_with_other_data_is_rejected_and_left_untouched(string sql, string cause)
    {
        File.Copy(Version1, _file);
        using (var connection = new SqliteConnection($"Data Source={_file};Pooling=false"))
        {
            connection.Open();
            using var command = new SqliteCommand(sql, connection);
            command.ExecuteNonQuery();
        }

        await AssertRejectedAsync(File.ReadAllBytes(_file), cause);
    }

    [Fact]
    public async Task A_damaged_file_is_rejected_and_left_untouched()
    {
        var valid = File.ReadAllBytes(Version1);
        byte[][] files = [valid[..1], valid[..^4096], valid[100..], [.. valid[..^4096], .. new byte[4096]]];
        foreach (var damaged in files)
            await AssertRejectedAsync(damaged, "damaged");
    }

    [Fact]
    public async Task A_path_a_URL_and_keywords_name_the_same_file()
    {
        File.Copy(Version1, _file);
        foreach (var text in new[] { $" {_file}\n", $"sqlite:{_file}", new Uri(_file).AbsoluteUri, $"data source = \"{_file}\";" })
        {
            await using var contract = new StoreContract(() => new SqliteTrackerStore(text));
            await contract.Version1OpensAsync();
        }
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _contract.DisposeAsync();
        _folder.Dispose();
    }

    private async Task AssertRejectedAsync(byte[] content, string cause)
    {
        File.WriteAllBytes(_file, content);
        await _contract.AssertRejectedAsync(cause);
        Assert.Equal(content, File.ReadAllBytes(_file));
    }
}
