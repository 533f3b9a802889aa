using System.Text.RegularExpressions;
using PresenceTracker.Host.Monitoring;
using PresenceTracker.SignalR.Backplane;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.Host.Monitoring;

/// <summary>Compares the metrics reference with a Host's <c>/metrics</c> endpoint.</summary>
public sealed partial class MetricNamesTests
{
    // Only a node on Redis has the instruments of that transport. RedisClusterTests checks them.
    private static readonly string Page = Repository.Read("docs", "reference", "metrics.md").Replace("| `presence.redis.", "");

    [Fact]
    public async Task Every_documented_instrument_is_exported_under_its_documented_name()
    {
        await using var a = await HostNode.StartAsync();
        await using var backend = await WebhookBackend.StartAsync();
        await using var b = await HostNode.StartAsync(["--seeds", a.Tracker.Self.Address, .. backend.Arguments]);
        await a.PutAsync("room:1", "alice");
        await using var client = await SignalRClient.ConnectAsync(b);
        await client.JoinAndReadStateAsync("room:1", "bob");
        var documented = Rows()
            .Matches(Page)
            .SelectMany(row =>
                Name().Matches(row.Groups["names"].Value).Select(name => (Name: PrometheusName(name.Value, row), IsCounter: IsCounter(row)))
            )
            .ToList();
        var quoted = Quoted().Matches(Page).Select(match => match.Groups[1].Value).ToList();

        // The Host has no backplane, but it exports every meter of its process.
        using var backplane = ActivatorUtilities.CreateInstance<BackplaneBudget>(b.Services);
        using var probe = new MeterProbe(b.Tracker.Self.Address);

        // The webhook meter has no node tag, so the probe does not see it. The token counter exists only with a --jwt option.
        var counters = Rows()
            .Matches(Page)
            .Where(IsCounter)
            .SelectMany(row => Name().Matches(row.Groups["names"].Value))
            .Select(name => name.Value)
            .Where(name => !name.StartsWith("presence.webhooks.", StringComparison.Ordinal) && name != "presence.tokens.rejected");
        Assert.Equal([], counters.Except(probe.Instruments.Select(instrument => instrument.Name)));
        Assert.True(documented.Count > 20, $"the page has {documented.Count} rows of instruments");
        Assert.Equal(2, quoted.Count);

        await Eventually.HoldsAsync("each documented instrument at /metrics, and no other", TimeSpan.FromSeconds(20), async () =>
        {
            var metrics = await b.Http.GetStringAsync("metrics");
            var exported = Types().Matches(metrics).Select(type => type.Groups[1].Value).ToHashSet();

            // Alerts identify the node by this label.
            Assert.Equal(
                [],
                metrics
                    .Split('\n')
                    .Where(line =>
                        line.StartsWith("presence_", StringComparison.Ordinal) && !line.Contains(",node=\"", StringComparison.Ordinal)
                    )
            );

            // A counter is not exported before its first increment.
            var missing = documented
                .Where(instrument => !instrument.IsCounter)
                .Select(instrument => instrument.Name)
                .Concat(quoted)
                .Except(exported);
            var undocumented = exported.Except(documented.Select(instrument => instrument.Name));
            return missing.Any() || undocumented.Any()
                ? $"missing: {string.Join(", ", missing)}; not documented: {string.Join(", ", undocumented)}"
                : null;
        });
    }

    [Fact]
    public async Task Instruments_with_a_series_for_each_peer_or_shard_have_room_for_them()
    {
        await using var a = await HostNode.StartAsync();
        await using var b = await HostNode.StartAsync("--seeds", a.Tracker.Self.Address);
        await a.PutAsync("room:1", "alice");
        await Expect.UntilAsync(() => b.Tracker.IsOnline("alice"), "the presence to be replicated");

        var metrics = await b.Http.GetStringAsync("metrics");
        var series = metrics.Split('\n').Where(line => Regex.IsMatch(line, "[{,](peer|shard)=\""));

        Assert.DoesNotContain($"node=\"{a.Tracker.Self.Address}\"", metrics, StringComparison.Ordinal);
        Assert.NotEmpty(series);
        Assert.All(series, line => Assert.True(MetricView.HasManySeries(line.Replace('_', '.'))));
    }

    // Applies the naming rule that the metrics reference describes.
    private static string PrometheusName(string name, Match row)
    {
        var unit = row.Groups["unit"].Value switch
        {
            "byte" => "_bytes",
            "second" => "_seconds",
            _ => "",
        };
        var exported = name.Replace('.', '_');
        return (exported.EndsWith(unit, StringComparison.Ordinal) ? exported : exported + unit) + (IsCounter(row) ? "_total" : "");
    }

    private static bool IsCounter(Match row) => row.Groups["kind"].Value == "counter";

    [GeneratedRegex(@"^\| (?<names>`presence\.[^|]+) \| (?<kind>gauge|counter) \| (?<unit>\w+) \|", RegexOptions.Multiline)]
    private static partial Regex Rows();

    [GeneratedRegex(@"presence\.[a-z.]+")]
    private static partial Regex Name();

    [GeneratedRegex(@"` is\s`(presence_[a-z_]+)`")]
    private static partial Regex Quoted();

    [GeneratedRegex(@"^# TYPE (presence_\S+) ", RegexOptions.Multiline)]
    private static partial Regex Types();
}
