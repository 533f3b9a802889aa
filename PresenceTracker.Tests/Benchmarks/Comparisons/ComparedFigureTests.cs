using PresenceTracker.Benchmarks.Comparisons;

namespace PresenceTracker.Tests.Benchmarks.Comparisons;

/// <summary>The rule by which <c>scenarios --against</c> fails.</summary>
public sealed class ComparedFigureTests
{
    [Theory]
    [InlineData(" ms", 1_290, 56, true)]
    [InlineData(" ms", 56, 1_290, false)]
    [InlineData(" s", 12.1, 10, true)]
    [InlineData(" s", 12, 10, false)]
    [InlineData(" B", 500, 400, true)]
    [InlineData("/s", 100_000, 121_000, true)]
    [InlineData("/s", 100_000, 119_000, false)]
    [InlineData("/s", 200_000, 100_000, false)]
    [InlineData("/s", 0, 100_000, true)]
    [InlineData(" %", 8, 100, true)]
    public void A_figure_fails_only_if_it_is_over_a_fifth_worse(string unit, double current, double reference, bool fails) =>
        Assert.Equal(fails, Repeated("result", unit, current, reference).IsWorse);

    [Theory]
    [InlineData("median latency", 0.9, 0.3, false)]
    [InlineData("median latency", 6, 3, true)]
    [InlineData("latency, p99", 80, 20, false)]
    [InlineData("longest latency", 80, 20, false)]
    [InlineData("latency, p99", 200, 20, true)]
    [InlineData("1,500 updates/s, p99 latency", 6, 3, true)]
    [InlineData("1,500 updates/s, p99 latency", 4.5, 3, false)]
    public void A_latency_fails_only_if_the_difference_exceeds_its_margin(string what, double current, double reference, bool fails) =>
        Assert.Equal(fails, Repeated(what, " ms", current, reference).IsWorse);

    [Fact]
    public void A_figure_passes_if_one_pair_is_not_worse() =>
        Assert.False(new ComparedFigure("sync", "time", " s", [new(40, 4), new(4, 4), new(40, 4)]).IsWorse);

    [Fact]
    public void A_slowdown_fails_although_the_speed_of_the_machine_changes_between_pairs() =>
        Assert.True(new ComparedFigure("sync", "time", " s", [new(6, 4), new(24, 16), new(12, 8)]).IsWorse);

    [Theory]
    [InlineData(1, true, true)]
    [InlineData(0, true, false)]
    [InlineData(1_000, false, false)]
    public void A_count_fails_only_if_it_counts_new_failures(double current, bool countsFailures, bool fails) =>
        Assert.Equal(fails, (Repeated("clients", "", current, 0) with { CountsFailures = countsFailures }).IsWorse);

    [Fact]
    public void An_unknown_unit_is_an_error() => Assert.Throws<InvalidOperationException>(() => Repeated("size", " GB", 1, 1).IsWorse);

    [Fact]
    public void Every_stored_result_names_its_release_and_commit_and_passes_against_itself()
    {
        var files = Directory.GetFiles(Path.Combine(Repository.Root, "docs", "internals", "performance"), "*.json");

        Assert.NotEmpty(files);
        Assert.All(files, file =>
        {
            var stored = JsonNode.Parse(File.ReadAllText(file))!;
            Assert.Matches(@"^\d+\.\d+\.\d+$", (string)stored["Release"]!);
            Assert.Matches("^[0-9a-f]{40}(-dirty)?$", (string)stored["Commit"]!);
            foreach (var line in stored["Lines"]!.AsArray())
                Assert.False(Repeated((string)line!["What"]!, (string)line["Unit"]!, (double)line["Ours"]!, (double)line["Ours"]!).IsWorse);
        });
    }

    private static ComparedFigure Repeated(string what, string unit, double current, double reference) =>
        new("hub", what, unit, [.. Enumerable.Repeat(new RunPair(current, reference), 3)]);
}
