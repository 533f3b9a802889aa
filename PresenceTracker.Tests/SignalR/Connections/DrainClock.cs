using Microsoft.Extensions.Time.Testing;

namespace PresenceTracker.Tests.SignalR.Connections;

/// <summary>A fake clock that advances only after the drain has begun to wait for it.</summary>
internal sealed class DrainClock : FakeTimeProvider
{
    private readonly TaskCompletionSource _hasTimer = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = base.CreateTimer(callback, state, dueTime, period);
        _hasTimer.TrySetResult();
        return timer;
    }

    public async Task AdvanceAsync(int seconds)
    {
        await _hasTimer.Task.InTime();
        Advance(TimeSpan.FromSeconds(seconds));
    }
}
