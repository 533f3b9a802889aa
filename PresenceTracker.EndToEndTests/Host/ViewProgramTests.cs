namespace PresenceTracker.EndToEndTests.Host;

/// <summary>Runs checks in a process of their own. The process of the tests has no ICU, and many threads that allocate.</summary>
public sealed class ViewProgramTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_write_allocates_no_more_when_its_key_has_thousands_of_presences(bool usesIcu)
    {
        var lines = await RunAsync(SharedKeyProgram.Name, usesIcu);

        Assert.Contains($"ICU: {usesIcu}", lines);
        var costs = lines.Where(line => line.StartsWith('{')).Select(line => JsonSerializer.Deserialize<WriteCost>(line)!).ToList();
        Assert.Equal(9, costs.Count);

        // This is half of one copy of the references to the key's presences.
        Assert.All(costs, cost => Assert.InRange(cost.BytesWithMany, 1, cost.BytesWithFew + (SharedKeyProgram.Many * IntPtr.Size / 2)));
    }

    [Fact]
    public async Task Folding_separates_nothing_that_a_sort_culture_equates() =>
        Assert.Equal(SortCultureProgram.Done, Assert.Single(await RunAsync(SortCultureProgram.Name, usesIcu: true)));

    private async Task<string[]> RunAsync(string program, bool usesIcu)
    {
        var variable = $"DOTNET_SYSTEM_GLOBALIZATION_INVARIANT={(usesIcu ? 0 : 1)}";
        var printed = await ConsoleProcess.ExecuteAsync("env", variable, "dotnet", typeof(ViewProgramTests).Assembly.Location, program);
        output.WriteLine(printed);
        return printed.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }
}
