using Microsoft.Extensions.Time.Testing;

namespace PresenceTracker.Tests.Support;

/// <summary>
/// A virtual clock that advances by itself, except while the process is paused or its thread pool is blocked. Use it for nodes that must
/// not suspect each other, because <see cref="TestProcess"/> turns off their own tolerance of stalls. It is a class fixture.
/// </summary>
public sealed class StallFreeClock : FakeTimeProvider, IDisposable
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(20);

    private readonly PeriodicTimer _ticks = new(Step);

    public StallFreeClock()
        : base(System.GetUtcNow()) => _ = Task.Run(RunAsync);

    public void Dispose() => _ticks.Dispose();

    private async Task RunAsync()
    {
        while (await _ticks.WaitForNextTickAsync())
            Advance(Step);
    }
}
