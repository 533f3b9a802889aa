namespace PresenceTracker.EndToEndTests.Load;

/// <summary>A cluster of Hosts with many presences.</summary>
public sealed class LoadTests(ITestOutputHelper output)
{
    private const int Presences = 100_000;
    private const int PresencesPerTopic = 100;

    [Fact]
    public async Task A_joining_Host_is_ready_only_after_it_has_all_100000_presences()
    {
        await using var cluster = await HostCluster.StartAsync(3);
        var lines = new StringBuilder();
        for (var number = 0; number < Presences; number++)
        {
            lines
                .Append($$$"""{"topic":"room:{{{number / PresencesPerTopic}}}","key":"user {{{number}}}","meta":{"n":{{{number}}}}}""")
                .Append('\n');
        }

        using var body = new StringContent(lines.ToString(), Encoding.UTF8, "application/x-ndjson");
        var began = Stopwatch.GetTimestamp();
        using var response = await cluster.Hosts[0].Http.PostAsync("api/presences?lease=10m", body);
        var posted = Stopwatch.GetElapsedTime(began);
        var answer = await response.Content.ReadFromJsonAsync<JsonObject>();
        Assert.Equal(Presences, answer!["tracked"]!.GetValue<int>());
        Assert.Equal(0, answer["failed"]!.GetValue<int>());

        var joiner = cluster.Add();
        var joined = await joiner.ReadyAsync();
        var missing = new List<string>();
        for (var topic = 0; topic < Presences / PresencesPerTopic; topic++)
        {
            if (await joiner.CountAsync($"room:{topic}") != (PresencesPerTopic, PresencesPerTopic))
            {
                missing.Add($"room:{topic}");
            }
        }

        Figures.Print(
            output,
            $"{Presences} presences posted in {posted.TotalSeconds:F2} s; a fourth Host was ready {joined.TotalSeconds:F2} s after "
                + $"its start with all of them"
        );
        Assert.Empty(missing);
    }
}
