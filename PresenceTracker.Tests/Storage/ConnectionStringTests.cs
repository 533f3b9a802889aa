using Npgsql;
using PresenceTracker.Host;
using PresenceTracker.PostgreSql;

namespace PresenceTracker.Tests.Storage;

/// <summary>Parses connection strings without connecting.</summary>
public sealed class ConnectionStringTests
{
    [Theory]
    [InlineData("postgres://ann:p%40ss%20%2F;@db:6432/chat?sslmode=verify-full&connect_timeout=5", "db", "p@ss /;")]
    [InlineData(" POSTGRESQL://ann:p@s:s+#@[::1]:6432/chat?sslmode=verify-full&channel_binding=require\r\n", "[::1]", "p@s:s+#")]
    [InlineData("jdbc:postgresql://a,b/chat?user=ann&password=x&sslmode=verify-full", "a,b", "x")]
    [InlineData("postgres://ann@/chat?host=db&sslmode=verify-full", "db", null)]
    [InlineData("Server=db; User Id=ann; Password=\"a;b\"; Database=chat; Ssl Mode=VerifyFull;", "db", "a;b")]
    [InlineData(@"host=db user = ann password='it\'s; x' dbname=chat sslmode=verify-full", "db", "it's; x")]
    public void URLs_and_keywords_are_accepted(string text, string host, string? password)
    {
        var settings = PostgreSqlConnectionString.Parse(text);

        Assert.Equal(
            (host, "ann", password, "chat", SslMode.VerifyFull),
            (settings.Host, settings.Username, settings.Password, settings.Database, settings.SslMode)
        );
        Assert.IsType<PostgreSqlTrackerStore>(HostApplication.ReadSettings(["--store", text]).Node.Store);
    }

    [Theory]
    [InlineData("postgres://%2Ftmp:5433/chat?sslmode=require", "Host=/tmp;Port=5433;Database=chat;SSL Mode=Disable")]
    [InlineData("postgres://%2Fcloudsql%2Fa%3Ab%3A1", "Host=/cloudsql/a:b:1;SSL Mode=Disable")]
    [InlineData("postgres://a:1?host=b", "Host=b;Port=1")]
    [InlineData("postgres://a:1?port=2", "Host=a;Port=2")]
    [InlineData("postgres://:2?host=a&sslmode=", "Host=a;Port=2")]
    [InlineData("postgres://a:1,b,[::1]:3", "Host=a:1,b,[::1]:3")]
    [InlineData("host=a,::1 port=1,2", "Host=a:1,[::1]:2")]
    [InlineData("host=a,b port=2 load_balance_hosts=random", "Host=a,b;Port=2;Load Balance Hosts=true")]
    [InlineData("host=a hostaddr=10.0.0.5", "Host=10.0.0.5")]
    [InlineData("host=@pg keepalives_idle=30", "Host=@pg;SSL Mode=Disable")]
    [InlineData(@"host=a password=x;y'z\ ! port=''", "Host=a;Password=\"x;y'z !\"")]
    [InlineData("postgres://a?ssl=true&connect_timeout=-1&client_encoding=auto", "Host=a;SSL Mode=Require;Timeout=0")]
    [InlineData("host=a requiressl=1 sslcompression=0 sslsni=1", "Host=a;SSL Mode=Require")]
    [InlineData("host=a fallback_application_name=x require_auth=scram-sha-256", "Host=a;Application Name=x;Require Auth=ScramSHA256")]
    [InlineData("host=a application_name=y fallback_application_name=x", "Host=a;Application Name=y")]
    [InlineData("host=a keepalives=1 keepalives_idle=30 keepalives_count=3", "Host=a;Tcp Keepalive=true;Tcp Keepalive Time=30")]
    [InlineData("host=a keepalives=0 keepalives_idle=30", "Host=a")]
    [InlineData("postgres://a?options=-c%20search_path%3Dchat%20-c%20geqo%3Doff", "Host=a;Search Path=chat;Options=-c geqo=off")]
    [InlineData("jdbc:postgresql://a?currentSchema=chat", "Host=a;Search Path=chat")]
    [InlineData("jdbc:postgresql://a?ssl=true", "Host=a;SSL Mode=VerifyFull")]
    [InlineData("jdbc:postgresql://a?sslmode=verify-ca&ssl=true", "Host=a;SSL Mode=VerifyCA")]
    [InlineData("postgres://a?sslrootcert=system", "Host=a;SSL Mode=VerifyFull;Root Certificate=system")]
    [InlineData("Host=a;SSL Mode=Require;Root Certificate=ca.pem", "Host=a;SSL Mode=Require;Root Certificate=ca.pem")]
    public void Parameters_mean_what_they_mean_to_libpq(string text, string inNpgsql)
    {
        var (expected, actual) = (new NpgsqlConnectionStringBuilder(inNpgsql), PostgreSqlConnectionString.Parse(text));

        actual.Remove("GSS Encryption Mode");
        Assert.Equal(expected.ConnectionString.Split(';').Order(), actual.ConnectionString.Split(';').Order());
    }
}
