using System.Text.Json;

namespace PresenceTracker.Benchmarks.Comparisons;

/// <summary>Runs benchmarks in turn on a reference commit and on the working tree. Every run has a new process.</summary>
/// <param name="arguments">The command line of each run, without the benchmark's name.</param>
internal sealed class CommitComparison(string reference, string[] arguments, TextWriter progress) : IDisposable
{
    public const int Pairs = 3;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("presence-benchmarks-");
    private readonly Stopwatch _clock = Stopwatch.StartNew();

    public async Task<List<ComparedFigure>> RunAsync(string[] benchmarks, CancellationToken cancellation)
    {
        var commit = await Repository.ResolveAsync(reference);
        Report($"building {commit} in {_folder.FullName}");
        var referenceProgram = await ReferenceBuild.CreateAsync(commit, _folder.FullName, cancellation);

        List<ComparedFigure> figures = [];
        foreach (var (index, benchmark) in benchmarks.Index())
        {
            List<(ScenarioLine[] Current, ScenarioLine[] Reference)> runs = [];
            while (runs.Count < Pairs)
            {
                var step = $"{benchmark} ({index + 1} of {benchmarks.Length}), pair {runs.Count + 1} of {Pairs}";
                Report($"{step}: {reference}");
                var ofReference = await MeasureAsync(referenceProgram, benchmark, cancellation);
                Report($"{step}: the working tree");
                runs.Add((await MeasureAsync(typeof(CommitComparison).Assembly.Location, benchmark, cancellation), ofReference));
            }

            // Lines are matched by position, because a label can contain a measured value.
            foreach (var (position, line) in runs[0].Current.Index())
            {
                var pairs = runs.ConvertAll(run => new RunPair(run.Current[position].Ours, run.Reference[position].Ours));
                figures.Add(new(benchmark, line.What, line.Unit, pairs, CountsFailures: line.Targets.Any(target => target.Limit == 0)));
            }
        }

        return figures;
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private async Task<ScenarioLine[]> MeasureAsync(string program, string benchmark, CancellationToken cancellation)
    {
        var file = Path.Combine(_folder.FullName, $"{Guid.NewGuid():n}.json");
        var exitCode = await DotnetCommand.RunAsync([program, .. arguments, "--only", benchmark, "--json", file], cancellation);

        // A run that misses a target still has results.
        return File.Exists(file) && JsonSerializer.Deserialize<ScenarioLine[]>(File.ReadAllText(file)) is [_, ..] lines
            ? lines
            : throw new CommandFailedException($"The benchmark '{benchmark}' exited with code {exitCode} and no results. See its output.");
    }

    private void Report(string step) => progress.WriteLine($@"[{_clock.Elapsed:h\:mm\:ss}] {step}");
}
