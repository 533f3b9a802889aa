using System.Reflection;
using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.SignalR.Hubs.Calls;

/// <summary>
/// Runs one call of a hub method (<c>TrackPresence</c>) so that an application's hub filters, which may guard only the equivalent
/// basic methods (<c>Join</c>), still guard it. A <em>pass</em> is one run through the filters. Each equivalent basic call gets a pass,
/// whose method never runs. Then the real call gets its own pass, and its method runs if the filters have let every pass through.
/// </summary>
/// <remarks>
/// Filters can act on a call's result, so a basic pass needs one. For a write, it waits inside the filters for the real outcome. A read
/// can succeed in part, so each basic pass ends at once with the authorizer's answer for that call, from <see cref="BasicCallCheck"/>.
/// </remarks>
internal sealed partial class StandInCall(
    HubInvocationContext call,
    PresenceMethod method,
    ApplicationFilters filters,
    IReadOnlyDictionary<string, MethodInfo> hubMethods
)
{
    // Applies while a basic pass of a write waits inside the filters. A filter that holds a lock during each call would deadlock then.
    private static readonly TimeSpan PassTimeout = TimeSpan.FromSeconds(5);

    private readonly TaskCompletionSource<object?> _outcome = new();
    private readonly List<Task> _basicPasses = [];

    public async Task<object?> RunAsync()
    {
        var running = RunPassesAsync();
        await ((Task)running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _outcome.SetFromTask(running);
        await Task.WhenAll([.. _basicPasses, _outcome.Task]).ConfigureAwait(false);
        return await running.ConfigureAwait(false);
    }

    private static bool AreEqual(object? left, object? right) =>
        (left, right) switch
        {
            (HubCall first, HubCall second) => first.Method == second.Method && AreEqual(first.Arguments, second.Arguments),
            (JsonElement first, JsonElement second) => first.GetRawText() == second.GetRawText(),
            (IReadOnlyList<object?> first, IReadOnlyList<object?> second) => first.Count == second.Count
                && first.Zip(second, AreEqual).All(isEqual => isEqual),
            _ => Equals(left, right),
        };

    [LoggerMessage(3220, LogLevel.Warning, "A hub filter failed for {Method}, so the client is asked to call {BasicMethod} instead")]
    private static partial void LogFilterFailed(ILogger logger, Exception exception, string method, string basicMethod);

    private async Task<object?> RunPassesAsync()
    {
        List<HubCall> allowed = [];
        var basicCalls = method.ToBasicCalls!(call);
        var check = method.IsWrite ? null : new BasicCallCheck(ConnectionCalls.Of(call.Context), basicCalls);
        foreach (var basic in basicCalls)
        {
            var arrived = new TaskCompletionSource<HubInvocationContext>();
            var pass = RunBasicPassAsync(basic, check, arrived);
            var filtered = await WaitForFiltersAsync(pass, arrived).ConfigureAwait(false)
                ?? throw Unsupported($"A hub filter did not pass on {basic.Method}");
            if (method.IsWrite)
                _basicPasses.Add(pass);
            else
                await pass.ConfigureAwait(false);
            allowed.Add(new(filtered.HubMethodName, filtered.HubMethodArguments.ToArray()));
        }

        var result = await RunOwnPassAsync(rewritten: AreEqual(allowed, method.ToBasicCalls(call)) ? null : allowed).ConfigureAwait(false);
        // If a read of several users (keys) was allowed only for some, the filters saw it fail. Show them a successful call for those.
        if (check?.FindAllowedPart() is { } part)
            await RunBasicPassAsync(part, check, arrived: new()).ConfigureAwait(false);
        return result;
    }

    /// <param name="arrived">Receives the call when it has passed the last filter. Canceled if the wait for that has ended.</param>
    private async Task RunBasicPassAsync(HubCall basic, BasicCallCheck? check, TaskCompletionSource<HubInvocationContext> arrived)
    {
        // Filters expect a scope for each call, for example to begin a transaction in.
        var scope = call.ServiceProvider.CreateAsyncScope();
        await using var scopeLifetime = scope.ConfigureAwait(false);
        Refusal? refusal = null;
        try
        {
            await filters
                .RunAsync(new(call.Context, scope.ServiceProvider, call.Hub, hubMethods[basic.Method], basic.Arguments), AnswerAsync)
                .ConfigureAwait(false);
        }
        catch (Exception) when (refusal is not null)
        {
            // The authorizer's rejection was only for the filters. The real method rejects the call later, or omits what is not allowed.
        }

        async ValueTask<object?> AnswerAsync(HubInvocationContext filtered)
        {
            arrived.TrySetResult(filtered);
            if (check is null)
                return await _outcome.Task.ConfigureAwait(false);

            var presence = call.ServiceProvider.GetRequiredService<HubPresence>();
            refusal = await presence
                .CallAsync(call.Context, (PresenceMethods.TopicOf(basic.Arguments), null), () => check.RefusalOfAsync(filtered))
                .ConfigureAwait(false);
            return refusal is null ? null : throw refusal.ToHubException();
        }
    }

    /// <param name="rewritten">The basic calls, if a filter has changed their arguments. The real call must then be changed alike.</param>
    private async Task<object?> RunOwnPassAsync(List<HubCall>? rewritten)
    {
        var arrived = new TaskCompletionSource<HubInvocationContext>();
        var pass = filters.RunAsync(call, async filtered =>
        {
            // The await throws if WaitForFiltersAsync has timed out and canceled the task, so that the method does not run late.
            arrived.TrySetResult(filtered);
            await arrived.Task.ConfigureAwait(false);
            if (rewritten is not null && !AreEqual(rewritten, method.ToBasicCalls!(filtered)))
                throw Unsupported($"A hub filter changes the arguments of {rewritten[0].Method}");

            return await HubRoutes.InvokeAsync(filtered).ConfigureAwait(false);
        });

        // Filters that reject only the real method may not know it. With HasFallback, "invalid request" makes the client retry with the
        // basic one. The library's own errors (the types nested in CodedHubExceptions) already have a code, and pass unchanged.
        try
        {
            if (await WaitForFiltersAsync(pass, arrived).ConfigureAwait(false) is null && method.HasFallback)
                throw Unsupported($"A hub filter did not pass on {call.HubMethodName}");
        }
        catch (Exception failure) when (method.HasFallback && failure.GetType().DeclaringType != typeof(CodedHubExceptions))
        {
            if (failure is HubException)
                throw Refusal.Invalid(failure.Message).ToHubException();

            var logger = call.ServiceProvider.GetRequiredService<ILogger<StandInCall>>();
            LogFilterFailed(logger, failure, call.HubMethodName, method.StandsFor[0]);
            throw Unsupported("A hub filter failed");
        }

        return await pass.ConfigureAwait(false);
    }

    /// <returns>The call as the last filter passed it on; null if a filter returned without doing so.</returns>
    private async Task<HubInvocationContext?> WaitForFiltersAsync(Task pass, TaskCompletionSource<HubInvocationContext> arrived)
    {
        Task decided = Task.WhenAny(arrived.Task, pass);
        var timeout = _basicPasses.Count == 0 ? Timeout.InfiniteTimeSpan : PassTimeout;
        var clock = call.ServiceProvider.GetRequiredService<Tracker>().SystemClock;
        await decided.WaitAsync(timeout, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!arrived.TrySetCanceled())
            return await arrived.Task.ConfigureAwait(false);
        if (!pass.IsCompleted)
            throw Unsupported($"A hub filter held up a nested call for {PassTimeout.TotalSeconds} s");

        await pass.ConfigureAwait(false);
        return null;
    }

    private HubException Unsupported(string cause) =>
        Refusal
            .Invalid($"{cause}. Call {method.StandsFor[0]} instead, or override {call.HubMethodName} in the hub and guard it there.")
            .ToHubException();
}
