using Microsoft.Extensions.Logging;
using PresenceTracker.Host;
using PresenceTracker.Host.Settings;
using static PresenceTracker.Tests.Storage.StoreSettingTests;

namespace PresenceTracker.EndToEndTests.Storage;

public sealed class StorePasswordTests(PostgresServer server) : IClassFixture<PostgresServer>
{
    private static readonly string[] Accepted =
    [
        "postgres://test:hunter@127.0.0.1:PORT/postgres",
        "\"postgres://test:hunter@127.0.0.1:PORT/postgres\"",
        "“postgres://test:hunter@127.0.0.1:PORT/postgres”",
        "psql 'postgresql://test:hunter@127.0.0.1:PORT/postgres?sslmode=require'",
        "$ psql postgresql://test:hunter@127.0.0.1:PORT/postgres",
        "psql \"host=127.0.0.1 port=PORT user=test password='hunter 2'\"",
        "jdbc:postgresql://127.0.0.1:PORT/postgres?user=test&password=hunter",
        "postgres://test:hunter@127.0.0.1:PORT,127.0.0.1:1/postgres?target_session_attrs=read-write",
        "postgres://test:hunter@127.0.0.1:1/postgres?sslpassword=hunter",
        "\"Host=127.0.0.1;Port=PORT;Username=test;Password=hunter;Persist Security Info=true\"",
    ];

    /// <summary>Passes every form to a Host and a real server, which rejects the password.</summary>
    [PostgresFact]
    public async Task The_password_reaches_no_log_error_or_file_name()
    {
        await server.StartAsync();
        foreach (var (text, _) in Rejected)
            AssertNoPassword($"{Assert.Throws<HostStartException>(() => HostApplication.Build(["--store", text]))}");
        foreach (var text in Accepted)
        {
            var log = new RecordingLoggerProvider(category: "");
            await using var host = await HostNode.LaunchAsync(
                services => services.AddLogging(logging => logging.AddProvider(log).AddFilter<RecordingLoggerProvider>(_ => true)),
                ["--store", text.Replace("PORT", $"{server.Port}", StringComparison.Ordinal)]
            );
            var error = await Assert.ThrowsAsync<NotStoredException>(() => host.Tracker.BanAsync("troll", TimeSpan.FromHours(1)));
            using var health = await host.Http.GetAsync("health/ready");
            await Expect.UntilAsync(() => log.EventIds.Values.Contains(1200), "the failure in the log");

            AssertNoPassword($"{error} {await health.Content.ReadAsStringAsync()} {string.Join('\n', log.Entries)}");
        }

        Assert.All(Directory.GetFileSystemEntries(Environment.CurrentDirectory), AssertNoPassword);
    }
}
