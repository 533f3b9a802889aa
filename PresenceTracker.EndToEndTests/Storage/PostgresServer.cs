using Npgsql;

namespace PresenceTracker.EndToEndTests.Storage;

/// <summary>A temporary PostgreSQL server on loopback, from Debian's package. It starts when a test first asks for a database.</summary>
public sealed class PostgresServer : IAsyncLifetime
{
    public const string Password = "s3cr:t/p@ss";

    private const string Versions = "/usr/lib/postgresql";

    private readonly string _folder = Path.Combine(Path.GetTempPath(), $"presence-postgres-{Guid.NewGuid():N}");
    private int _port;
    private int _databases;
    private bool _isRunning;

    public int Port => _port;

    /// <summary>Holds the data and the Unix socket.</summary>
    public string Folder => _folder;

    /// <returns>The URL of a new, empty database.</returns>
    public async Task<string> CreateDatabaseAsync()
    {
        await StartAsync();
        var name = $"test{++_databases}";
        await ExecuteAsync(UrlOf("postgres"), $"CREATE DATABASE {name}");
        return UrlOf(name);
    }

    public static async Task ExecuteAsync(string url, string sql)
    {
        await using var source = NpgsqlDataSource.Create(PostgreSql.PostgreSqlConnectionString.Parse(url));
        await using var command = source.CreateCommand(sql);
        await command.ExecuteNonQueryAsync();
    }

    public async Task StartAsync()
    {
        if (_isRunning)
            return;

        var isNew = _port == 0;
        if (isNew)
        {
            _port = FreePorts.Take();
            await RunAsync(
                "initdb",
                "-D",
                _folder,
                "-U",
                "test",
                "--auth-local=trust",
                "--auth-host=scram-sha-256",
                "--no-sync",
                "--no-locale",
                "-E",
                "UTF8"
            );
        }

        await RunAsync(
            "pg_ctl",
            "start",
            "-D",
            _folder,
            "-l",
            Path.Combine(_folder, "log"),
            "-o",
            $"-F -h 127.0.0.1 -p {_port} -k {_folder}"
        );
        _isRunning = true;
        if (isNew)
            await ExecuteAsync($"host={_folder} port={_port} user=test dbname=postgres", $"ALTER USER test PASSWORD '{Password}'");
    }

    /// <summary>Starts this server as a streaming standby of another.</summary>
    public async Task FollowAsync(PostgresServer primary)
    {
        _port = FreePorts.Take();
        await RunAsync("pg_basebackup", $"-D{_folder}", $"-h{primary.Folder}", $"-p{primary.Port}", "-Utest", "-R", "-cfast", "--no-sync");
        await StartAsync();
    }

    public Task PromoteAsync() => RunAsync("pg_ctl", "promote", "-D", _folder);

    /// <summary>Restarts the server with a certificate for 127.0.0.1.</summary>
    public async Task UseTlsAsync(string certificate, string key)
    {
        await StartAsync();
        await StopAsync();
        string[] copies = [Path.Combine(_folder, "server.crt"), Path.Combine(_folder, "server.key")];
        File.Copy(certificate, copies[0], overwrite: true);
        File.Copy(key, copies[1], overwrite: true);
        await ConsoleProcess.ExecuteAsync("chown", [$"--reference={_folder}", .. copies]);
        await ConsoleProcess.ExecuteAsync("chmod", ["600", .. copies]);
        await File.AppendAllTextAsync(Path.Combine(_folder, "postgresql.conf"), "ssl = on\n");
        await StartAsync();
    }

    /// <summary>Runs psql, and returns the rows that it prints.</summary>
    public static async Task<string> PsqlAsync(string url, params string[] arguments) =>
        (await ConsoleProcess.ExecuteAsync("psql", ["-XAtqw", "-v", "ON_ERROR_STOP=1", .. arguments, url])).Trim();

    public async Task StopAsync()
    {
        if (_isRunning)
            await RunAsync("pg_ctl", "stop", "-D", _folder, "-m", "immediate");
        _isRunning = false;
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await StopAsync();
        if (Directory.Exists(_folder))
            Directory.Delete(_folder, recursive: true);
    }

    private string UrlOf(string database) => $"postgres://test:{Uri.EscapeDataString(Password)}@127.0.0.1:{_port}/{database}";

    // PostgreSQL does not run as root.
    private static Task<string> RunAsync(string program, params string[] arguments)
    {
        var path = Directory.GetDirectories(Versions).Order().Select(version => Path.Combine(version, "bin", program)).Last(File.Exists);
        return Environment.IsPrivilegedProcess
            ? ConsoleProcess.ExecuteAsync("setpriv", ["--reuid=postgres", "--regid=postgres", "--clear-groups", path, .. arguments])
            : ConsoleProcess.ExecuteAsync(path, arguments);
    }
}

/// <summary>A test that needs <see cref="PostgresServer"/>.</summary>
internal sealed class PostgresFactAttribute() : ProgramFactAttribute("pg_ctlcluster", "postgresql");
