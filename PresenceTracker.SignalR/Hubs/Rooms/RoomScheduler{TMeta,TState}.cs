using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using PresenceTracker.Protocol.Rooms;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>
/// Keeps a loop for each room that has a deadline or owes a callback, and wakes it when the room changes. A slow callback therefore delays
/// no other room. Thread-safe.
/// </summary>
internal sealed class RoomScheduler<TMeta, TState>(IServiceProvider services) : IHostedService, IDisposable
    where TState : class
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly Dictionary<string, Loop> _loops = new(StringComparer.Ordinal);

    public IServiceProvider Services => services;

    public HubRooms<TMeta, TState> Api { get; } = services.GetRequiredService<HubRooms<TMeta, TState>>();

    public RoomRegistry<TMeta> Rooms => Api.Rooms;

    public RoomStateSerializer<TState> States => Api.States;

    public HubRoomOptions<TMeta, TState> Options { get; } = services.GetRequiredService<IOptions<HubRoomOptions<TMeta, TState>>>().Value;

    public TimeProvider Time { get; } = ApplicationClock.Of(services);

    public Task StartAsync(CancellationToken cancellationToken)
    {
        if (Options is { OnDue: null, OnEmpty: null })
            return Task.CompletedTask;

        var states = Rooms.Tracker.RoomStates;
        states.Changed += OnRoomChanged;
        if (Options.OnEmpty is not null)
            states.PresencesChanged += OnPresencesChanged;
        foreach (var topic in states.All.Keys)
            Wake(topic);
        return Task.CompletedTask;
    }

    /// <summary>Waits for the running callbacks, which another node would otherwise repeat.</summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        Task running;
        lock (_gate)
            running = Task.WhenAll(_loops.Values.Select(loop => loop.Running));
        await running.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    // A host can be disposed without being stopped. The source has no timer, so canceling it is enough.
    public void Dispose() => _stopping.Cancel();

    private void OnRoomChanged(string topic, RoomValue before, RoomValue after)
    {
        if (before.Duties != after.Duties || (Options.OnDue is not null && !before.HasSameState(after)))
            Wake(topic);
    }

    private void OnPresencesChanged(TopicDiff diff)
    {
        if (diff.Before.MetaCount == 0 || diff.After.MetaCount == 0)
            Wake(diff.Topic);
    }

    private void Wake(string topic)
    {
        if (!Rooms.HasTopic(topic) || _stopping.IsCancellationRequested)
            return;

        lock (_gate)
        {
            if (_loops.TryGetValue(topic, out var loop))
            {
                loop.Woken.TrySetResult();
                return;
            }

            _loops[topic] = loop = new Loop();
            using (ExecutionContext.SuppressFlow())
                loop.Running = Task.Run(() => RunAsync(topic, loop));
        }
    }

    private async Task RunAsync(string topic, Loop loop)
    {
        var stopping = _stopping.Token;
        var runner = new RoomDutyRunner<TMeta, TState>(this, topic);
        while (!stopping.IsCancellationRequested)
        {
            var next = await StepAsync(runner, topic, stopping).ConfigureAwait(false);
            if (next is var (delay, clock))
                await loop.Woken.Task.WaitAsync(delay, clock, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            lock (_gate)
            {
                if (next is null && !loop.Woken.Task.IsCompleted)
                {
                    _loops.Remove(topic);
                    return;
                }

                loop.Woken = new(TaskCreationOptions.RunContinuationsAsynchronously);
            }
        }
    }

    private async Task<(TimeSpan, TimeProvider)?> StepAsync(RoomDutyRunner<TMeta, TState> runner, string topic, CancellationToken stopping)
    {
        try
        {
            await Rooms.Tracker.Ready.WaitAsync(stopping).ConfigureAwait(false);
            return await runner.StepAsync(stopping).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is TrackerStoppedException || stopping.IsCancellationRequested)
        {
            return null;
        }
        catch (Exception failure)
        {
            Rooms.Log.SchedulingFailed(Rooms.NameOf(topic), failure);
            return (RetryDelay, Rooms.Tracker.SystemClock);
        }
    }

    private sealed class Loop
    {
        public TaskCompletionSource Woken { get; set; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Running { get; set; } = Task.CompletedTask;
    }
}
