namespace Replay;

/// <summary>Checks that every node and every event stream ends with the state that the trace predicts.</summary>
internal sealed class Outcome(
    IReadOnlyList<Node> nodes,
    IReadOnlyDictionary<(Node Node, string Room), RoomStream> streams,
    TimeSpan timeout
)
{
    private const int UsersShownMax = 5;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <returns>The difference that remains after the timeout, or null if there is none.</returns>
    public async Task<string?> DifferenceAsync(ILookup<string, string> expected)
    {
        using var deadline = new CancellationTokenSource(timeout);
        using var timer = new PeriodicTimer(PollInterval);
        while (true)
        {
            var difference = await DifferenceNowAsync(expected);
            if (difference is null || deadline.IsCancellationRequested)
            {
                return difference;
            }

            await timer.WaitForNextTickAsync();
        }
    }

    private async Task<string?> DifferenceNowAsync(ILookup<string, string> expected)
    {
        foreach (var node in nodes)
        {
            foreach (var room in Trace.Rooms)
            {
                try
                {
                    using var answer = await node.ListAsync(room);
                    if (Difference(node, room, RoomState.Of(answer.RootElement), [.. expected[room]]) is { } difference)
                    {
                        return difference;
                    }
                }
                catch (NodeLostException lost)
                {
                    return lost.Message;
                }
            }
        }

        return null;
    }

    private string? Difference(Node node, string room, RoomState list, string[] expected)
    {
        var stream = streams[(node, room)];
        return Describe("wrongly lists", list.Users.Except(expected))
            ?? Describe("does not list", expected.Except(list.Users))
            ?? Describe("lists more than once", list.Duplicates)
            ?? (stream.IsEqualTo(list) ? null : $"{node.Name}, {room}: applying the event stream's diffs does not produce the node's list")
            ?? (stream.Error is { } error ? $"{node.Name}, {room}: the event stream {error}" : null);

        string? Describe(string problem, IEnumerable<string> users)
        {
            var all = users.ToList();
            return all.Count == 0
                ? null
                : $"{node.Name}, {room}: {problem} {all.Count} users: {string.Join(", ", all.Take(UsersShownMax))}";
        }
    }
}
