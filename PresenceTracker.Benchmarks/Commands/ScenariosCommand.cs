using System.Collections.Immutable;
using System.CommandLine;
using System.CommandLine.Parsing;
using PresenceTracker.Benchmarks.Hubs;
using PresenceTracker.Benchmarks.Scenarios;

namespace PresenceTracker.Benchmarks.Commands;

/// <summary>The command line of the end-to-end benchmarks.</summary>
internal static class ScenariosCommand
{
    public static Command Create()
    {
        var only = new Option<string?>("--only")
        {
            Description = "The names of the benchmarks to run, such as track,memory. Default: all.",
        };
        var against = new Option<string?>("--against")
        {
            Description =
                "A commit, tag or branch to compare the working tree with. The exit code is 1 if a figure is over a fifth worse in all "
                + $"three pairs of runs. Without --only, compares {ScenarioCatalog.ComparedByDefault}.",
        };

        // One run of --against. The other commit takes the place of the alternatives, and the pairs that of long repetitions.
        var brief = new Option<bool>("--brief") { Hidden = true };
        var json = new Option<FileInfo?>("--json") { Description = "A file to write the results to, as JSON." };
        var isLong = new Option<bool>("--long") { Description = "Run the full number of repetitions, such as 30 kills instead of 5." };
        var withoutPeers = new Option<bool>("--without-peers")
        {
            Description = "Skip Redis and DistributedData in the track, list, hub, ordinary and small benchmarks, which shortens them.",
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
            "The number of connections per Host in the connections benchmarks.",
            ConnectionsScenario.PerHostDefault,
            $"a multiple of 10 from 1000 to {ConnectionsScenario.PerHostMax}",
            count => count is >= 1_000 and <= ConnectionsScenario.PerHostMax && count % ClientsProcess.RoomSize == 0
        );
        var hold = NumberOption(
            "--hold",
            "The duration of the connections benchmarks, in seconds.",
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
        var servers = NumberOption(
            "--servers",
            "The number of servers in the deploy, http-cluster, small and small-settings benchmarks.",
            3,
            "1 to 10",
            count => count is >= 1 and <= 10
        );
        var millicores = NumberOption(
            "--millicores",
            "The CPU limit of each server in the small and small-settings benchmarks.",
            SmallScenario.MillicoresDefault,
            "at least 100",
            count => count >= 100
        );
        var peakRate = NumberOption(
            "--peak-rate",
            "Updates per second in the small and small-settings benchmarks.",
            SmallScenario.PeakRateDefault,
            "at least 10",
            count => count >= 10
        );
        var precompiled = new Option<bool>("--precompiled")
        {
            Description = "Run the servers of the small benchmark with ReadyToRun, and without dynamic PGO.",
        };
        var senders = new Option<Senders[]>("--senders")
        {
            Description = "How the clients of the small benchmark send their values. Awaited senders keep one call in flight.",
            DefaultValueFactory = _ => [Senders.Metas, Senders.Messages],
            Arity = ArgumentArity.OneOrMore,
            AllowMultipleArgumentsPerToken = true,
        };
        var warmup = new Option<Warmup[]>("--warmup")
        {
            Description = "Whether the servers of the small benchmark have finished compiling when the peak begins.",
            DefaultValueFactory = _ => Enum.GetValues<Warmup>(),
            Arity = ArgumentArity.OneOrMore,
            AllowMultipleArgumentsPerToken = true,
        };
        var host = new Option<FileInfo>("--host")
        {
            Description = "The Host's DLL for the deploy and http benchmarks. Default: it is published.",
        };
        var http = new HttpOptions();
        var command = new Command("scenarios", "Runs the end-to-end benchmarks. The exit code is 0 if all targets are met.")
        {
            only,
            against,
            brief,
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
            senders,
            warmup,
            host.AcceptExistingOnly(),
            json,
            write,
        };
        Array.ForEach(http.All, command.Add);
        against.Validators.Add(result =>
        {
            if ((result.GetResult(write) ?? result.GetResult(host)) is { } other)
                result.AddError($"--against cannot be combined with {other.Option.Name}. Remove one of them.");
        });
        command.SetAction(RunAsync);
        return command;

        async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellation)
        {
            var console = parsed.InvocationConfiguration;
            var runner = new ScenarioRunner(Catalog(parsed), parsed.GetValue(json), console.Output, console.Error);
            try
            {
                if (parsed.GetValue(against) is not { } reference)
                    return await runner.MeasureAsync(
                        runner.Select(parsed.GetValue(only), withParts: !parsed.GetValue(brief)),
                        parsed.GetValue(write)
                    );

                var selected = runner.Select(parsed.GetValue(only) ?? ScenarioCatalog.ComparedByDefault, withParts: true);
                string[] arguments = [command.Name, brief.Name, .. ArgumentsExcept(parsed, against, brief, only, json)];
                return await runner.CompareAsync(selected, reference, arguments, cancellation);
            }
            catch (CommandFailedException failure)
            {
                console.Output.WriteLine(failure.Message);
                return 2;
            }
        }

        ImmutableArray<Scenario> Catalog(ParseResult parsed) =>
            ScenarioCatalog.All(
                parsed.GetValue(isLong),
                parsed.GetValue(brief),
                WithPeers(parsed),
                parsed.GetValue(presences),
                [
                    new ConnectionsScenario(isOverload: false, parsed.GetValue(connections), parsed.GetValue(hold)),
                    new ConnectionsScenario(isOverload: true, parsed.GetValue(connections), parsed.GetValue(hold)),
                    new HttpScenario(http.Read(parsed, parsed.GetValue(host)), clusterSize: null),
                    new HttpScenario(http.Read(parsed, parsed.GetValue(host)), parsed.GetValue(servers)),
                    Small(parsed, parsed.GetValue(precompiled), SmallRuns(parsed)),
                    new SmallSettingsScenario(isPrecompiled => Small(parsed, isPrecompiled, [SmallSettingsScenario.Run])),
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
                    new LeaseDeployScenario(parsed.GetValue(host)?.FullName),
                    new DeployScenario(
                        DeployKind.Application,
                        Clients(parsed) ?? DeployScenario.ApplicationClientsDefault,
                        parsed.GetValue(servers)
                    ),
                ]
            );

        SmallScenario Small(ParseResult parsed, bool isPrecompiled, SmallScenario.Run[] runs) =>
            new(parsed.GetValue(servers), parsed.GetValue(millicores), parsed.GetValue(peakRate), isPrecompiled, runs, WithPeers(parsed));

        // The performance page shows each run once, so it omits the one that small-settings repeats.
        SmallScenario.Run[] SmallRuns(ParseResult parsed)
        {
            var isSelected = parsed.GetResult(senders) is { Implicit: false } || parsed.GetResult(warmup) is { Implicit: false };
            var includesAll = isSelected || parsed.GetValue(write) is null;
            var runs = parsed
                .GetRequiredValue(warmup)
                .SelectMany(state => parsed.GetRequiredValue(senders).Select(kind => new SmallScenario.Run(kind, state)));
            return [.. runs.Where(run => includesAll || run != SmallSettingsScenario.Run)];
        }

        bool WithPeers(ParseResult parsed) => !parsed.GetValue(withoutPeers) && !parsed.GetValue(brief);

        int? Clients(ParseResult parsed) => parsed.GetValue(clients) is > 0 and var count ? count : null;
    }

    private static IEnumerable<string> ArgumentsExcept(ParseResult parsed, params Option[] omitted) =>
        parsed
            .CommandResult.Children.OfType<OptionResult>()
            .Where(given => !given.Implicit && !omitted.Contains(given.Option))
            .SelectMany(given => given.Tokens.Select(token => token.Value).Prepend(given.Option.Name));

    public static Option<int> NumberOption(string name, string description, int defaultValue, string expected, Func<int, bool> isValid)
    {
        var option = new Option<int>(name) { Description = description, DefaultValueFactory = _ => defaultValue };
        option.Validators.Add(result =>
        {
            if (result.Tokens is [var token] && int.TryParse(token.Value, out var number) && !isValid(number))
                result.AddError($"Invalid {name} '{number}'. Expected {expected}.");
        });
        return option;
    }
}
