using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Sessions;

namespace PresenceTracker.Blazor;

/// <summary>
/// Runs the hub calls of a Blazor Server page's in-process client on the thread pool. The page's joins and leaves bypass that client, and
/// run one at a time per topic in <c>page.Queues</c>. Calls that listen to a topic's messages or send one use that queue too, because they
/// may be allowed only while the page is listed (present) in the topic. Thread-safe.
/// </summary>
internal sealed class CircuitCalls(CircuitPresence page, Task<CircuitConnection> opening)
{
    private const int WaitingSendsMax = 10_000;

    private readonly TopicQueues _sends = new();
    private readonly SemaphoreSlim _freeSends = new(WaitingSendsMax);

    public Task<JsonElement> InvokeAsync(string method, object?[] arguments)
    {
        return (method, arguments) switch
        {
            ("ListenToTopic", [string topic]) => ListenAsync(topic, () => StartAsync().Unwrap()),
            ("SendToTopic", [string topic, ..]) => StartSendAsync(topic, StartAsync).Unwrap(),
            _ => StartAsync().Unwrap(),
        };

        // The outer task completes when the session has queued the call, which fixes its order. The inner task is the reply.
        async Task<Task<JsonElement>> StartAsync() =>
            (await opening.ConfigureAwait(ConfigureAwaitOptions.ForceYielding)).InvokeAsync(method, arguments);
    }

    /// <summary>Listens before the page joins, so that no message is missed. If only members may listen, does so after the join.</summary>
    private async Task<JsonElement> ListenAsync(string topic, Func<Task<JsonElement>> listen)
    {
        var wasListed = false;
        var first = RunInQueueAsync(page.Queues, topic, () =>
        {
            wasListed = page.IsListedIn(topic);
            return listen();
        });

        // Continues after the current render, in which other components may begin to join.
        await ((Task)first).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.ForceYielding
        );
        // Only a failure from before the page was listed is retried, after the pending joins.
        if (first.IsCompletedSuccessfully || wasListed)
            return await first.ConfigureAwait(false);

        await page.Joins.WaitAsync(topic).ConfigureAwait(false);
        return await RunInQueueAsync(page.Queues, topic, () => page.IsListedIn(topic) ? listen() : first).ConfigureAwait(false);
    }

    /// <summary>Starts a send after the pending joins and before a later leave. <c>_sends</c> keeps the order while sends wait.</summary>
    private async Task<Task<JsonElement>> StartSendAsync(string topic, Func<Task<Task<JsonElement>>> start)
    {
        if (!_freeSends.Wait(millisecondsTimeout: 0))
            throw new HubException($"{WaitingSendsMax} messages are already waiting to be sent.").WithCode(PresenceErrorCodes.Overloaded);

        try
        {
            var joined = page.Joins.WaitAsync(topic);
            var starting = RunInQueueAsync(_sends, topic, async () =>
            {
                await joined.ConfigureAwait(false);

                // Not awaited, so that the next send can take its place in the page's queue at once.
                return RunInQueueAsync(page.Queues, topic, start);
            });
            return await starting.Unwrap().ConfigureAwait(false);
        }
        finally
        {
            _freeSends.Release();
        }
    }

    private static async Task<T> RunInQueueAsync<T>(TopicQueues queues, string topic, Func<Task<T>> step)
    {
        Task<T> running = null!;
        await queues.RunAsync(topic, () => running = step()).ConfigureAwait(false);
        return await running.ConfigureAwait(false);
    }
}
