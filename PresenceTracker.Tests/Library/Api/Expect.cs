using PresenceTracker.Subscriptions;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>Waits with a timeout, so that a broken test fails instead of hanging.</summary>
internal static class Expect
{
    /// <summary>
    /// A stall of the test process can outlast a node's handshake timeout of 2 s. Akka.Remote then logs a warning and drops the messages
    /// that were waiting for the connection.
    /// </summary>
    public const string LongHandshakeHocon = "akka.remote { handshake-timeout = 20 s, dot-netty.tcp.connection-timeout = 20 s }\n";

    public static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);

    public static Task InTime(this Task task) => task.WaitAsync(WaitTimeout);

    public static Task<T> InTime<T>(this Task<T> task) => task.WaitAsync(WaitTimeout);

    public static async Task<TDiff> NextAsync<TState, TDiff>(this Subscription<TState, TDiff> subscription)
        where TState : class
        where TDiff : class
    {
        using var timeout = new CancellationTokenSource(WaitTimeout);
        await foreach (var diff in subscription.Diffs(timeout.Token))
        {
            return diff;
        }

        throw new InvalidOperationException("the subscription ended");
    }

    public static async Task<PresenceEvent> NextEventAsync(this Subscription subscription) =>
        Xunit.Assert.Single((await subscription.NextAsync()).Events);

    /// <summary>Reads events until one has this meta.</summary>
    /// <returns>The number of events read, including that one.</returns>
    public static async Task<int> CountUntilAsync(this Subscription subscription, string meta)
    {
        for (var changes = 0; ; )
        {
            foreach (var change in (await subscription.NextAsync()).Events)
            {
                changes++;
                if (change.Presence.Meta.ToString() == meta)
                    return changes;
            }
        }
    }

    /// <summary>Polls a condition for which there is no event.</summary>
    /// <param name="seen">Describes the actual state, for the timeout message.</param>
    public static async Task UntilAsync(Func<bool> condition, string what, Func<string>? seen = null)
    {
        using var timeout = new CancellationTokenSource(WaitTimeout);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        while (!condition())
        {
            try
            {
                await timer.WaitForNextTickAsync(timeout.Token);
            }
            catch (OperationCanceledException)
            {
                throw new TimeoutException($"waited {WaitTimeout.TotalSeconds} s for: {what}\n{seen?.Invoke()}");
            }
        }
    }
}
