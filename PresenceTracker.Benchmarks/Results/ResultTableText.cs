using System.Globalization;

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
        return Table(header, lines.Select(CellsOf));

        string[] CellsOf(ScenarioLine line)
        {
            var compared = hasColumns
                ? peers.Select(peer => PeersOf(line).Contains(peer) ? ValueOf(peer) : "")
                : [string.Join("<br>", PeersOf(line).Select(peer => $"{peer} {ValueOf(peer)}"))];
            return [line.What, Text(line, line.Ours), .. compared];

            string ValueOf(string peer) => Text(line, line.Peers.First(value => value.Name == peer).Value);
        }
    }

    /// <summary>For lines that are named "run, measure". Each run is a column, with the alternatives in parentheses.</summary>
    public static string ByRun(IReadOnlyList<ScenarioLine> lines)
    {
        string[] header = ["Measure", .. lines.Select(line => line.What[..line.What.LastIndexOf(',')]).Distinct()];
        var measures = lines.GroupBy(line => line.What.Split(", ")[^1]);
        return Table(header, measures.Select(measure => measure.Select(CellOf).Prepend(measure.Key).ToArray()));

        static string CellOf(ScenarioLine line) =>
            Text(line, line.Ours) + string.Concat(line.Peers.Select(peer => $" ({Text(line, peer.Value)})"));
    }

    private static string Text(ScenarioLine line, double value) =>
        line.Unit is "" or " events" && double.IsInteger(value)
            ? value.ToString("n0", CultureInfo.InvariantCulture) + line.Unit
            : LineText.Number(value) + line.Unit;

    private static string Table(string[] header, IEnumerable<string[]> rows) =>
        $"{Row(header)}|{string.Concat(header.Select(_ => "---|"))}\n{string.Concat(rows.Select(Row))}";

    private static IEnumerable<string> PeersOf(ScenarioLine line) => line.Peers.Select(peer => peer.Name);

    private static string Row(string[] cells) => $"| {string.Join(" | ", cells)} |\n";
}
