using System.Collections.Immutable;
using System.CommandLine;
using System.Text.Json;
using PresenceTracker.Benchmarks.Scenarios;

namespace PresenceTracker.Benchmarks.Commands;

/// <summary>Runs the end-to-end benchmarks, and reports which targets are met.</summary>
internal static class ScenariosCommand
{
    private static readonly JsonSerializerOptions Indented = new() { WriteIndented = true };

    public static Command Create()
    {
        var only = new Option<string?>("--only")
        {
            Description = "The names of the benchmarks to run, such as track,memory. Default: all.",
        };
        var json = new Option<FileInfo?>("--json") { Description = "A file to write the results to, as JSON." };
        var isLong = new Option<bool>("--long") { Description = "Run the full number of repetitions, such as 30 kills instead of 5." };
        var withoutPeers = new Option<bool>("--without-peers")
        {
            Description = "Skip Redis and DistributedData in the track and small benchmarks, which makes them much shorter.",
        };
        var write = new Option<DirectoryInfo?>("--write")
        {
            Description = $"The folder in which to write {PerformancePage.FileName}. Results of other benchmarks are kept.",
        };
        var presences = NumberOption(
            "--presences",
            $"The size of the list in the restart benchmark; at least {RestartScenario.PresencesMin}.",
            RestartScenario.PresencesDefault,
            $"at least {RestartScenario.PresencesMin}",
            count => count >= RestartScenario.PresencesMin
        );
        var connections = NumberOption(
            "--connections",
            "The number of connections per Host in the connections benchmark.",
            ConnectionsScenario.PerHostDefault,
            $"a multiple of 10 from 1000 to {ConnectionsScenario.PerHostMax}",
            count => count is >= 1_000 and <= ConnectionsScenario.PerHostMax && count % ClientsProcess.RoomSize == 0
        );
        var hold = NumberOption(
            "--hold",
            "The duration of the connections benchmark, in seconds.",
            ConnectionsScenario.SecondsDefault,
            "at least 1",
            seconds => seconds >= 1
        );
        var clients = NumberOption(
            "--clients",
            $"The number of clients. 0 means {DeployScenario.LargeClientsDefault} for deploy-large, and "
                + $"{DeployScenario.ApplicationClientsDefault} for deploy-app.",
            0,
            "a multiple of 10 up to 18000",
            count => count is >= 0 and <= 18_000 && count % 10 == 0
        );
        var servers = NumberOption("--servers", "The number of servers in the deploy and small benchmarks.", 3, "1 to 10", count =>
            count is >= 1 and <= 10
        );
        var millicores = NumberOption(
            "--millicores",
            "The CPU limit of each server in the small benchmark.",
            SmallScenario.MillicoresDefault,
            "at least 100",
            count => count >= 100
        );
        var peakRate = NumberOption(
            "--peak-rate",
            "Updates per second in the small benchmark.",
            SmallScenario.PeakRateDefault,
            "at least 10",
            count => count >= 10
        );
        var precompiled = new Option<bool>("--precompiled")
        {
            Description = "Run the servers of the small benchmark with ReadyToRun, and without dynamic PGO.",
        };
        var host = new Option<FileInfo>("--host") { Description = "The Host's DLL for the deploy benchmark. Default: it is published." };
        var command = new Command("scenarios", "Runs the end-to-end benchmarks. The exit code is 0 if all targets are met.")
        {
            only,
            isLong,
            withoutPeers,
            presences,
            connections,
            hold,
            clients,
            servers,
            millicores,
            peakRate,
            precompiled,
            host.AcceptExistingOnly(),
            json,
            write,
        };
        command.SetAction(
            (parsed, _) =>
                RunAsync(
                    parsed.GetValue(only),
                    ScenarioCatalog.All(
                        parsed.GetValue(isLong),
                        !parsed.GetValue(withoutPeers),
                        parsed.GetValue(presences),
                        [
                            new ConnectionsScenario(parsed.GetValue(connections), parsed.GetValue(hold)),
                            new SmallScenario(
                                parsed.GetValue(servers),
                                parsed.GetValue(millicores),
                                parsed.GetValue(peakRate),
                                parsed.GetValue(precompiled),
                                !parsed.GetValue(withoutPeers)
                            ),
                            new DeployScenario(
                                DeployKind.Large,
                                Clients(parsed) ?? DeployScenario.LargeClientsDefault,
                                parsed.GetValue(servers),
                                parsed.GetValue(host)?.FullName
                            )
                            {
                                ReplacesAll = parsed.GetValue(isLong),
                            },
                            new DeployScenario(
                                DeployKind.Small,
                                DeployScenario.SmallClients,
                                parsed.GetValue(servers),
                                parsed.GetValue(host)?.FullName
                            ),
                            new DeployScenario(
                                DeployKind.Application,
                                Clients(parsed) ?? DeployScenario.ApplicationClientsDefault,
                                parsed.GetValue(servers)
                            ),
                        ]
                    ),
                    parsed.GetValue(json),
                    parsed.GetValue(write),
                    parsed.InvocationConfiguration.Output,
                    parsed.InvocationConfiguration.Error
                )
        );
        return command;

        int? Clients(ParseResult parsed) => parsed.GetValue(clients) is > 0 and var count ? count : null;
    }

    private static Option<int> NumberOption(string name, string description, int defaultValue, string expected, Func<int, bool> isValid)
    {
        var option = new Option<int>(name) { Description = description, DefaultValueFactory = _ => defaultValue };
        option.Validators.Add(result =>
        {
            if (result.Tokens is [var token] && int.TryParse(token.Value, out var number) && !isValid(number))
                result.AddError($"Invalid {name} '{number}'. Expected {expected}.");
        });
        return option;
    }

    private static async Task<int> RunAsync(
        string? only,
        ImmutableArray<Scenario> all,
        FileInfo? json,
        DirectoryInfo? folder,
        TextWriter output,
        TextWriter progress
    )
    {
        var names = only
            ?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Select(ScenarioCatalog.ResolveAlias)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        string[] available = [.. all.SelectMany(scenario => new[] { scenario.PartOf, scenario.Name }).Distinct()];
        if (names?.Except(available, StringComparer.OrdinalIgnoreCase).FirstOrDefault() is { } unknown)
        {
            output.WriteLine($"Unknown benchmark '{unknown}'. Available benchmarks: {string.Join(", ", available)}.");
            return 2;
        }

        List<(Scenario Scenario, IReadOnlyList<ScenarioLine> Lines)> results = [];
        foreach (var scenario in all.Where(scenario => names is null || names.Overlaps([scenario.Name, scenario.PartOf])))
        {
            output.WriteLine($"{scenario.Name}: {scenario.Title}");
            var lines = await scenario.RunAsync(part => progress.WriteLine($"... {scenario.Name} {part}"));
            results.Add((scenario, lines));
            foreach (var line in lines)
            {
                output.WriteLine($"  {LineText.Of(line)}");
            }
        }

        if (folder is not null)
        {
            PerformancePage.Write(folder, all, results);
        }

        if (json is not null)
        {
            await File.WriteAllTextAsync(json.FullName, JsonSerializer.Serialize(results.SelectMany(result => result.Lines), Indented));
        }

        var targets = results.SelectMany(result => result.Lines).SelectMany(line => line.Targets).ToList();
        var missed = targets.Count(target => !target.IsMet);
        output.WriteLine(missed == 0 ? $"All {targets.Count} targets are met." : $"{missed} of {targets.Count} targets are not met.");
        return missed == 0 ? 0 : 1;
    }
}
