using System.Text.RegularExpressions;

namespace PresenceTracker.Tests.Host.Monitoring;

/// <summary>The alert rules and the dashboard in <c>packaging</c>.</summary>
public sealed partial class AlertTests
{
    [Theory]
    [InlineData("prometheus-alerts.yaml")]
    [InlineData("grafana-dashboard.json")]
    public void Every_queried_metric_is_documented(string file)
    {
        var manual = Repository.Read("docs", "reference", "metrics.md");
        var queried = Metric().Matches(Repository.Read("packaging", file)).Select(metric => metric.Value).Distinct().ToList();

        Assert.True(queried.Count > 4, $"{file} asks for {queried.Count}");
        Assert.All(queried, name => Assert.Contains($"`{Suffix().Replace(name, "").Replace('_', '.')}`", manual, StringComparison.Ordinal));
    }

    [Fact]
    public void Every_alert_is_documented_and_fires_in_the_rule_tests()
    {
        var alerts = Regex.Matches(Repository.Read("packaging", "prometheus-alerts.yaml"), @"- alert: (\w+)");
        var tested = Regex.Matches(Repository.Read("packaging", "prometheus-alerts.test.yaml"), @"alertname: (\w+)\s+exp_alerts:");
        var documented = Regex.Matches(Repository.Read("docs", "operations", "monitoring.md"), @"\n\| `(Presence\w+)` \|");

        Assert.Equal(NamesOf(alerts), NamesOf(tested));
        Assert.Equal(NamesOf(alerts), NamesOf(documented));

        static IEnumerable<string> NamesOf(MatchCollection matches) => matches.Select(match => match.Groups[1].Value).Distinct().Order();
    }

    [Fact]
    public void Every_selector_of_the_dashboard_is_limited_to_the_selected_job()
    {
        var selectors = Regex
            .Matches(Repository.Read("packaging", "grafana-dashboard.json"), @"\b(presence|dotnet)_\w+(\{[^}]*\}|, \w+)?")
            .Select(selector => selector.Value);

        // Only the list of jobs reads all clusters.
        Assert.Equal(["presence_presences, job"], selectors.Where(text => !text.Contains(@"job=\""$job\""", StringComparison.Ordinal)));
    }

    [GeneratedRegex(@"\bpresence(_[a-z]+)+\b(?=[{\[)\\ ]|$)", RegexOptions.Multiline)]
    private static partial Regex Metric();

    [GeneratedRegex("(_seconds|_bytes)?(_total)?$")]
    private static partial Regex Suffix();
}
