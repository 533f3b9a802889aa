namespace PresenceTracker.Benchmarks.Results;

/// <summary>Formats a benchmark's results as a Markdown table. Targets appear only in the console output.</summary>
internal static class ResultTableText
{
    public static string Of(IReadOnlyList<ScenarioLine> lines)
    {
        // Each alternative gets a column if one row has them all. Otherwise most cells would be empty, so they share one.
        var peers = lines.SelectMany(PeersOf).Distinct().ToList();
        var hasColumns = lines.Any(line => line.Peers.Length == peers.Count);
        string[] header = ["Measure", "Result", .. hasColumns ? peers.Select(peer => peer.TrimEnd(':')) : ["Compared with"]];
        return $"{Row(header)}|{string.Concat(header.Select(_ => "---|"))}\n{string.Concat(lines.Select(CellsOf).Select(Row))}";

        string[] CellsOf(ScenarioLine line)
        {
            var compared = hasColumns
                ? peers.Select(peer => PeersOf(line).Contains(peer) ? ValueOf(peer) : "")
                : [string.Join("<br>", PeersOf(line).Select(peer => $"{peer} {ValueOf(peer)}"))];
            return [line.What, Text(line.Ours), .. compared];

            string ValueOf(string peer) => Text(line.Peers.First(value => value.Name == peer).Value);

            string Text(double value) => $"{LineText.Number(value)}{line.Unit}";
        }
    }

    private static IEnumerable<string> PeersOf(ScenarioLine line) => line.Peers.Select(peer => peer.Name);

    private static string Row(string[] cells) => $"| {string.Join(" | ", cells)} |\n";
}
