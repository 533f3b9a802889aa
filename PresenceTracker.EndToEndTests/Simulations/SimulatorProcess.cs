using PresenceTracker.Simulator;

namespace PresenceTracker.EndToEndTests.Simulations;

/// <summary>Runs the simulator as a child process.</summary>
internal sealed class SimulatorProcess(params string[] arguments)
    : ChildProcess("simulator", typeof(SwarmOptions).Assembly.Location, arguments)
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    public Task<string> OutputAsync() => Process.StandardOutput.ReadToEndAsync().WaitAsync(WaitTimeout);
}
