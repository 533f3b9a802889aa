using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Load;

namespace PresenceTracker.Tests;

internal static class TestProcess
{
    private const int SpareThreads = 16;

    /// <summary>
    /// Simulations and property tests occupy thread pool threads for minutes, and the pool adds threads only slowly on a busy machine.
    /// Without spare threads, the servers and clients of the other tests would stall for seconds.
    /// </summary>
    [ModuleInitializer]
    public static void Initialize()
    {
        // A node that an end-to-end test starts keeps the defaults, like an application.
        if (Assembly.GetEntryAssembly()?.GetName().Name == "PresenceTracker.EndToEndTests")
            return;

        ThreadPool.GetMinThreads(out var workers, out var completionPorts);
        ThreadPool.SetMinThreads(workers + SpareThreads, completionPorts);

        // The load of other tests must not make a node shed updates, warn, or detect failures late.
        ProcessLoad.Shared = new FakeRuntime(new FakeTimeProvider()).Load;
    }
}
