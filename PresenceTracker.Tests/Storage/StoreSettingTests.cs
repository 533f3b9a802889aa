using Microsoft.Extensions.Configuration;
using PresenceTracker.Host;
using PresenceTracker.Host.Settings;

namespace PresenceTracker.Tests.Storage;

/// <summary>What the value of <c>--store</c> selects, and that the password in it stays secret.</summary>
public sealed class StoreSettingTests
{
    private const string Secret = """{"username":"app","password":"Hunter2","engine":"postgres","host":"db","port":5432}""";

    // Each has the password "hunter", and is followed by a part of its error.
    internal static readonly (string Text, string Cause)[] Rejected =
    [
        (Secret, "JSON"),
        ($"'{Secret}'", "JSON"),
        ($"\"{Secret.Replace("\"", "\\\"", StringComparison.Ordinal)}\"", "JSON"),
        ("{\n  \"pass\": \"hunter\"\n}", "JSON"),
        ("{username:app,password:hunter,host:db}", "JSON"),
        ("[\"app\",\"hunter\"]", "JSON"),
        ("username: app\npassword: hunter", "more than one line"),
        ("# production\npostgres://ann:hunter@db/chat", "more than one line"),
        ("DATABASE_URL=postgres://ann:hunter@db/chat", "name of a variable"),
        ("export PRESENCE_STORE='Host=db;Password=hunter'", "name of a variable"),
        ("PGPASSWORD=hunter psql -h db -U ann chat", "psql"),
        ("psql -h db -U ann -W hunter", "psql"),
        ("psql 'postgres://ann:hunter@db/chat' -c 'select 1'", "psql"),
        ("URL: postgres://ann:hunter@db/chat", "text before postgres://"),
        ("\"postgres://ann:hunter@db/chat", "quote"),
        ("$HUNTER_URL", "variable or reference"),
        ("{{ .Values.hunter }}", "variable or reference"),
        ("@Microsoft.KeyVault(VaultName=hunter;SecretName=db)", "variable or reference"),
        ("cG9zdGdyZXM6Ly9hbm46aHVudGVyQGRiL2NoYXQx", "base64"),
        ("p\0o\0s\0t\0hunter", "UTF-8"),
        ("postgres://ann:hunter\uFFFD@db/chat", "UTF-8"),
        ("hunter\uFFFD.db", "UTF-8"),
        ("Hunter2", "sqlite:"),
        ("hunter2", "sqlite:"),
        ("hunter", "sqlite:"),
        ("correct-hunter", "sqlite:"),
        ("hunter.local", "postgres://"),
        ("undefined", "sqlite:"),
        ("jdbc:postgresql://db/chat?user=ann&password=x&hunter=2", "percent-encoding"),
        ("hunter/K7MDENG+bPx", "sqlite:"),
        ("hunter.example.com", "postgres://"),
        ("db 5432 ann hunter", "postgres://"),
        ("db:5432:chat:ann:hunter", "postgres://"),
        ("mysql://ann:hunter@db/chat", "postgres://"),
        ("ann:hunter@db/chat", "postgres://"),
        ("postgres//ann:hunter@db/chat", "postgres://"),
        ("/run/postgresql;Password=hunter", "postgres://"),
        ($"sqlite:{Secret}", "not the path of a file"),
        ("Data Source=a.db;Password=hunter", "encrypted"),
        ("postgres://ann:hunter/2@db/chat", "percent-encoded"),
        ("postgres://ann:2?hunter@db/chat", "percent-encoded"),
        ("postgres://ann:x?hunter=1@db/chat", "percent-encoding"),
        ("postgres://ann:hunter", "host or port"),
        ("postgres://ann:hunter@db:99999/chat", "'port' is invalid"),
        ("postgres://ann:hunter@db/chat?pool=1", "'pool' is unknown"),
        ("postgres://db/chat?sslrootcert=ca.pem;password=hunter", "separator"),
        ("postgres://ann:hunter@db/chat?sslrootcert=system&sslmode=disable", "sslmode=verify-full"),
        ("postgres://ann:hunter@db/chat?sslcrl=a.crl", "'sslcrl' is not supported"),
        ("postgres:/ann:hunter@db", "neither a URL"),
        ("host=db dbname=postgres://ann:hunter@db/chat", "separator"),
        ("host=a,b,c port=1,2 password=hunter", "one port"),
        ("user=ann password=hunter", "host or port"),
        ("Host=db;Port=hunter", "'port' is invalid"),
        ("Host=db;Password=a;hunter=2", "needs quotes"),
        ("Host=db;Password hunter==", "keyword"),
        ("Host=db;Password hunter=2", "keyword"),
        ("Host=db,Password=hunter", "host or port"),
        ("Host=db;Username=ann Password=hunter", "separator"),
        (":memory:", "needs a file"),
        ("", "is empty"),
    ];

    [Fact]
    public void A_rejected_value_has_its_cause_in_the_error_but_not_its_password() => Assert.All(Rejected, form =>
        {
            var error = Assert.Throws<HostStartException>(() => HostApplication.ReadSettings(["--store", form.Text]));

            Assert.Contains(form.Cause, error.Message, StringComparison.Ordinal);
            AssertNoPassword($"{error}");
        });

    [Theory]
    [InlineData("postgres://ann:hunter@db/chat")]
    [InlineData("--store postgres://ann:hunter@db/chat")]
    [InlineData(Secret)]
    public void A_connection_string_without_its_option_is_not_shown(string argument) =>
        AssertNoPassword(Assert.Throws<HostStartException>(() => HostApplication.ReadSettings([argument])).Message);

    [Fact]
    public void A_secret_that_is_pasted_into_appsettings_as_an_object_is_rejected_and_not_shown()
    {
        using var json = new MemoryStream(Encoding.UTF8.GetBytes($$"""{ "Presence": { "Store": {{Secret}} } }"""));
        List<string> errors = [];

        HostSettings.From(new ConfigurationBuilder().AddJsonStream(json).Build(), errors);

        Assert.NotEmpty(errors);
        Assert.All(errors, AssertNoPassword);
    }

    [Fact]
    public void Both_providers_reject_a_cloud_secret() =>
        Assert.All<Func<ITrackerStore>>([() => new SqliteTrackerStore(Secret), () => new PostgreSqlTrackerStore(Secret)], create =>
        {
            var error = Assert.Throws<ArgumentException>(create);

            Assert.Contains("JSON", error.Message, StringComparison.Ordinal);
            AssertNoPassword($"{error}");
        });

    [Fact]
    public void Paths_and_SQLite_connection_strings_select_SQLite()
    {
        string[] names =
        [
            "presence.db",
            "presence",
            "Presence",
            "my-store",
            "Node1.sqlite3",
            "store.dat",
            "my presence (2).db",
            "présence.db",
        ];
        string[] oddNames = ["psql.db", "{1}.db", "[prod] it's.db", "me@home.db", "./Node1", "../a=b/c", @"C:\data\{1}\presence", "/a/$b"];
        string[] others = ["data/presence.db", "\"presence.db\"", "sqlite:Node1", "file:Node1", "Data Source=Node1", "Filename='a b'"];

        Assert.All([.. names, .. oddNames, .. others], text =>
            Assert.IsType<SqliteTrackerStore>(HostApplication.ReadSettings(["--store", text]).Node.Store)
        );
    }

    [Theory]
    [InlineData("an argument is unknown", "--store", "postgres://ann:hunter@db")]
    [InlineData("--role needs a value", "--role", "--schema", "chat")]
    [InlineData("--schema is given twice", "--schema=a", "--schema=b")]
    public void The_schema_command_rejects_invalid_arguments(string cause, params string[] arguments)
    {
        var error = Assert.Throws<HostStartException>(() => SchemaCommand.Run(arguments));

        Assert.Contains(cause, error.Message, StringComparison.Ordinal);
        AssertNoPassword(error.Message);
    }

    internal static void AssertNoPassword(string text)
    {
        Assert.DoesNotContain("hunter", text, StringComparison.OrdinalIgnoreCase);
        Assert.DoesNotContain("aHVudGVy", text, StringComparison.Ordinal);
    }
}
