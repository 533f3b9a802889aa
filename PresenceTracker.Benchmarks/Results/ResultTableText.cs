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
        return $"{Row(header)}|{string.Concat(header.Select(_ => "---|"))}\n{string.Concat(RowsOf(lines).Select(CellsOf).Select(Row))}";

        string[] CellsOf(List<ScenarioLine> row)
        {
            var measures = string.Join("; ", row.Select(line => Split(line).Measure));
            var compared = hasColumns
                ? peers.Select(peer => PeersOf(row[0]).Contains(peer) ? ValuesOf(peer) : "")
                : [string.Join("<br>", PeersOf(row[0]).Select(peer => $"{peer} {ValuesOf(peer)}"))];
            return [row is [var only] ? only.What : $"{Split(row[0]).Workload}: {measures}", Values(line => line.Ours), .. compared];

            string ValuesOf(string peer) => Values(line => line.Peers.First(value => value.Name == peer).Value);

            string Values(Func<ScenarioLine, double> valueOf) =>
                string.Join("; ", row.Select(line => $"{LineText.Number(valueOf(line))}{line.Unit}"));
        }
    }

    // Two consecutive measures of one workload and unit share a row, such as "idle: median; p99".
    private static List<List<ScenarioLine>> RowsOf(IEnumerable<ScenarioLine> lines)
    {
        List<List<ScenarioLine>> rows = [];
        foreach (var line in lines)
        {
            if (
                rows is [.., [var first] row]
                && first.Unit == line.Unit
                && Split(first).Workload == Split(line).Workload
                && PeersOf(first).SequenceEqual(PeersOf(line))
            )
                row.Add(line);
            else
                rows.Add([line]);
        }

        return rows;
    }

    private static (string Workload, string Measure) Split(ScenarioLine line) =>
        line.What.LastIndexOf(", ", StringComparison.Ordinal) is > 0 and var comma
            ? (line.What[..comma], line.What[(comma + 2)..])
            : (line.What, "");

    private static IEnumerable<string> PeersOf(ScenarioLine line) => line.Peers.Select(peer => peer.Name);

    private static string Row(string[] cells) => $"| {string.Join(" | ", cells)} |\n";
}
