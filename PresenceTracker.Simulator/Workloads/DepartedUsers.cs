namespace PresenceTracker.Simulator.Workloads;

/// <summary>How the clients of a departed node come back.</summary>
internal enum Comeback
{
    Never,

    /// <summary>One user every few seconds, like second tabs during a partition.</summary>
    Trickle,

    /// <summary>One after the other, as fast as a saturated machine admits them.</summary>
    LimitedRate,

    /// <summary>At the attempts of SignalR's automatic reconnect, each of which fails for some.</summary>
    Waves,

    /// <summary>After random delays that double, as our clients do.</summary>
    Backoff,
}

/// <summary>A user of the departing node.</summary>
/// <param name="Client">The client ID; 0 if the user has none.</param>
/// <param name="ReturnsAfter">The time from the departure to the user's next connection; null for never.</param>
/// <param name="IsInTime">Whether the user must never be shown offline.</param>
internal sealed record DepartedUser(string Key, IReadOnlyList<string> Rooms, ulong Client, TimeSpan? ReturnsAfter, bool IsInTime);

/// <summary>Draws the users of a departing node, and when each of them returns.</summary>
internal static class DepartedUsers
{
    /// <summary>When the late users return: after the longest hold.</summary>
    public static readonly TimeSpan Late = TimeSpan.FromSeconds(75);

    private static readonly int[] SignalRAttemptSeconds = [0, 2, 12, 42];

    public static List<DepartedUser> Draw(Comeback comeback, Prng prng)
    {
        var count = prng.Between(comeback == Comeback.Trickle ? 20 : 40, 150);
        var rooms = Enumerable.Range(0, prng.Between(3, 60)).Select(room => $"room:{room}").ToList();
        var (roomsPerUser, shareWithIds) = (prng.Between(1, 3), prng.Pick<double>([0, 0.5, 1]));
        var times = SecondsUntilReturns(comeback, returning: (int)(count * prng.Between(0.8, 1)), prng).ToList();
        return
        [
            .. from user in Enumerable.Range(0, count)
            select new DepartedUser(
                $"user{user}",
                prng.Pick(rooms, roomsPerUser),
                prng.Chance(shareWithIds) ? (ulong)user + 1 : 0,
                user < times.Count ? TimeSpan.FromSeconds(times[user])
                    : prng.Chance(0.2) ? Late
                    : null,
                IsInTime: user < times.Count && comeback != Comeback.Trickle
            ),
        ];
    }

    private static IEnumerable<double> SecondsUntilReturns(Comeback comeback, int returning, Prng prng)
    {
        switch (comeback)
        {
            case Comeback.Trickle:
                return Enumerable.Range(0, 15).Select(user => 4.0 * user);
            case Comeback.LimitedRate:
                var duration = prng.Between(0.5, 30);
                return Enumerable.Range(0, returning).Select(user => duration * user / returning);
            case Comeback.Waves:
                List<double> times = [];
                foreach (var second in SignalRAttemptSeconds[prng.Between(0, 1)..prng.Between(2, 4)])
                {
                    var succeeding = (int)((returning - times.Count) * prng.Between(0.3, 0.6));
                    times.AddRange(Enumerable.Range(0, succeeding).Select(_ => second + prng.Between(0, 0.3)));
                }

                return times;
            case Comeback.Backoff:
                var success = prng.Between(0.3, 0.8);
                return Enumerable.Range(0, returning).Select(_ => SecondsOfBackoff(success, prng));
            default:
                return [];
        }
    }

    private static double SecondsOfBackoff(double success, Prng prng)
    {
        var seconds = 0.0;
        for (var limit = 0.5; limit <= 8; limit *= 2)
        {
            seconds += prng.Between(0, limit);
            if (prng.Chance(success))
                break;
        }

        return seconds;
    }
}
