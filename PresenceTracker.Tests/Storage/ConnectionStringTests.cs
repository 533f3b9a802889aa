using Npgsql;
using PresenceTracker.Host;
using PresenceTracker.PostgreSql;

namespace PresenceTracker.Tests.Storage;

/// <summary>Parses connection strings without connecting.</summary>
public sealed class ConnectionStringTests
{
    [Theory]
    [InlineData("postgres://ann:p%40ss%20%2F;@db:6432/chat?sslmode=verify-full&connect_timeout=5", "db:6432", "p@ss /;")]
    [InlineData(" POSTGRESQL://ann:p@s:s+#@[::1]:6432/chat?sslmode=verify-full&channel_binding=require\r\n", "[::1]:6432", "p@s:s+#")]
    [InlineData("jdbc:postgresql://a,b/chat?user=ann&password=x&sslmode=verify-full", "a,b", "x")]
    [InlineData("postgres://ann@/chat?host=/run/postgresql&sslmode=verify-full", "/run/postgresql", null)]
    [InlineData("Server=db; User Id=ann; Password=\"a;b\"; Database=chat; Ssl Mode=VerifyFull;", "db", "a;b")]
    [InlineData(@"host=db user = ann password='it\'s; x' dbname=chat sslmode=verify-full", "db", "it's; x")]
    public void URLs_and_keywords_are_accepted(string text, string host, string? password)
    {
        var settings = PostgreSqlConnectionString.Parse(text);

        Assert.Equal(
            (host, "ann", password, "chat", SslMode.VerifyFull),
            (settings.Host, settings.Username, settings.Password, settings.Database, settings.SslMode)
        );
        Assert.IsType<PostgreSqlTrackerStore>(HostApplication.ReadSettings(["--store", text]).Store);
    }

    [Theory]
    [InlineData("postgres://ann:hunter/2@db/chat", "percent-encoded")]
    [InlineData("postgres://ann:2?hunter@db/chat", "percent-encoded")]
    [InlineData("postgres://ann:hunter", "host or port")]
    [InlineData("postgres://ann:hunter@db/chat?pool=1", "'pool' is unknown")]
    [InlineData("postgres:/ann:hunter@db", "neither a URL")]
    [InlineData("Host=db;Port=hunter", "'port' is invalid")]
    [InlineData("Host=db;Password=a;hunter=2", "needs quotes")]
    [InlineData("Host=db,Password=hunter", "host or port")]
    [InlineData("Host=db;Username=ann Password=hunter", "separator")]
    [InlineData("mysql://ann:hunter@db/chat", "postgres://")]
    [InlineData("ann:hunter@db/chat", "postgres://")]
    [InlineData("Data Source=a.db;Password=hunter", "encrypted")]
    [InlineData("postgres//ann:hunter@db/chat", "not the path of a file")]
    [InlineData("postgres://ann:x?hunter=1@db/chat", "percent-encoding")]
    [InlineData(":memory:", "needs a file")]
    [InlineData("", "is empty")]
    public void An_invalid_value_is_rejected_with_its_cause_and_without_its_password(string text, string cause)
    {
        var error = Assert.Throws<HostStartException>(() => HostApplication.ReadSettings(["--store", text]));

        Assert.Contains(cause, error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter", $"{error}", StringComparison.Ordinal);
    }
}
