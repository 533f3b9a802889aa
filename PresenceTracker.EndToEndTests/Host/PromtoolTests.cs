using System.Text.RegularExpressions;

namespace PresenceTracker.EndToEndTests.Host;

public sealed partial class PromtoolTests
{
    private static readonly string Folder = Path.Combine(Repository.Root, "packaging");

    [ProgramFact("promtool", "prometheus")]
    public async Task Alert_rules_are_valid_and_fire_as_expected()
    {
        await ConsoleProcess.ExecuteAsync("promtool", "check", "rules", Path.Combine(Folder, "prometheus-alerts.yaml"));
        await ConsoleProcess.ExecuteAsync("promtool", "test", "rules", Path.Combine(Folder, "prometheus-alerts.test.yaml"));
    }

    [ProgramFact("promtool", "prometheus")]
    public async Task Dashboard_queries_are_valid_PromQL()
    {
        var queries = Query()
            .Matches(Repository.Read("packaging", "grafana-dashboard.json"))
            .Select(query => JsonSerializer.Deserialize<string>(query.Groups[1].Value)!)
            .ToList();

        // Without a server, promtool checks only rules. So wrap each query in a rule, and substitute Grafana's variable.
        using var folder = new TestFolder();
        var rules = folder.Write(
            "rules.yaml",
            "groups:\n- name: dashboard\n  rules:\n"
                + string.Concat(
                    queries.Select(
                        (query, i) =>
                            $"  - record: panel_{i}\n    expr: "
                            + $"{JsonSerializer.Serialize(query.Replace("$__rate_interval", "1m", StringComparison.Ordinal))}\n"
                    )
                )
        );
        await ConsoleProcess.ExecuteAsync("promtool", "check", "rules", rules);

        Assert.True(queries.Count > 4, $"{queries.Count} queries");
    }

    [GeneratedRegex(
        """
            "expr":\s*("(?:[^"\\]|\\.)*")
            """
    )]
    private static partial Regex Query();
}
