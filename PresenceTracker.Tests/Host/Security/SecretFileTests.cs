using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using PresenceTracker.Host;
using PresenceTracker.Host.Settings;
using PresenceTracker.SignalR.Enrichment;

namespace PresenceTracker.Tests.Host.Security;

public sealed class SecretFileTests : IDisposable
{
    private readonly TestFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("ApiKey", "--api-key or PRESENCE_API_KEY is empty")]
    [InlineData("Token", "--token or PRESENCE_TOKEN is empty")]
    public void A_null_secret_in_appsettings_is_rejected_like_an_empty_one(string name, string message)
    {
        var file = _folder.Write("appsettings.json", $$"""{ "Presence": { "{{name}}": null, "PreviousApiKey": null } }""");
        List<string> errors = [];

        HostSettings.From(new ConfigurationBuilder().AddJsonFile(file).Build(), errors);

        Assert.StartsWith(message, Assert.Single(errors), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--previous-api-key", "hunter22", "requires --api-key")]
    [InlineData("--previous-token", "hunter22-hunter22", "unless presence.token is set")]
    [InlineData("--previous-webhook-secret", "hunter22", "24 to 64 bytes in base64")]
    [InlineData("--webhook-url", "backend.example/hooks/hunter22", "a URL such as")]
    public void An_invalid_secret_fails_startup_and_is_not_shown(string option, string value, string expected)
    {
        var message = Assert.Throws<HostStartException>(() => HostApplication.Build([option, value])).Message;

        Assert.Contains(expected, message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter22", message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_bad_file_keeps_the_key_and_a_missing_previous_file_revokes_the_old_key()
    {
        await using var node = await HostNode.StartAsync("--api-key", "first-key");
        var log = new RecordingLoggerProvider(category: "");
        using var loggers = LoggerFactory.Create(logging => logging.AddProvider(log));
        var (current, previous) = (_folder.Write("key", "first-key\n"), _folder.Write("previous", ""));
        SecretFile[] files = [new(HostOption.ApiKey, current, "first-key\n"), new(HostOption.PreviousApiKey, previous, "")];
        using var reloader = ActivatorUtilities.CreateInstance<SecretFiles>(node.Services, files, loggers.CreateLogger<SecretFiles>());

        foreach (var bad in new[] { "", "# a comment\nsecond-key", "${API_KEY}" })
        {
            File.WriteAllText(current, bad);
            Assert.Equal(["first-key"], await AcceptedAsync());
        }

        File.WriteAllText(previous, "first-key\r\n", Encoding.Unicode);
        File.WriteAllText(current, " second-key\r\n", Encoding.UTF8);
        Assert.Equal(["first-key", "second-key"], await AcceptedAsync());

        File.Delete(previous);
        Assert.Equal(["second-key"], await AcceptedAsync());
        Assert.Equal(3, log.Entries.Count(entry => entry.Level == LogLevel.Warning));
        Assert.DoesNotContain(log.Entries, entry =>
            entry.Text.Contains("first-key", StringComparison.Ordinal) || entry.Text.Contains("second-key", StringComparison.Ordinal)
        );

        async Task<List<string>> AcceptedAsync()
        {
            reloader.Reload();
            List<string> accepted = [];
            foreach (var key in new[] { "", "first-key", "second-key", "# a comment" })
            {
                using var negotiation = await node.Http.PostAsync(
                    $"/hubs/presence/negotiate?access_token={Uri.EscapeDataString(key)}",
                    null
                );
                if (negotiation.IsSuccessStatusCode)
                    accepted.Add(key);
            }

            return accepted;
        }
    }

    [Fact]
    public async Task A_line_break_in_a_topic_does_not_reach_the_log()
    {
        var log = new RecordingLoggerProvider(typeof(EnricherCalls).FullName!);
        await using var app = await HubApp.StartAsync(add: services =>
            services.AddLogging(logging => logging.AddProvider(log)).AddSingleton<IPresenceEnricher, FailingEnricher>()
        );
        await using var client = await SignalRClient.ConnectAsync(app);

        await client.JoinAndReadStateAsync("room\r\nfail: forged\u2028", "ann");

        Assert.Contains(@"room\u000d\u000afail: forged\u2028", (await log.NextAsync()).Item2, StringComparison.Ordinal);
    }

    private sealed class FailingEnricher : IPresenceEnricher
    {
        public ValueTask<IReadOnlyDictionary<string, Meta>> FetchAsync(
            string topic,
            IReadOnlyCollection<string> keys,
            CancellationToken cancellationToken
        ) => throw new InvalidOperationException("no database");
    }
}
