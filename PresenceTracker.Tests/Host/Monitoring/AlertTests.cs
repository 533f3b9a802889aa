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

    [GeneratedRegex(@"\bpresence(_[a-z]+)+\b(?=[{\[)\\ ]|$)", RegexOptions.Multiline)]
    private static partial Regex Metric();

    [GeneratedRegex("(_seconds|_bytes)?(_total)?$")]
    private static partial Regex Suffix();
}
