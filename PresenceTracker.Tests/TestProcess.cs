using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Load;

namespace PresenceTracker.Tests;

internal static class TestProcess
{
    private const int SpareThreads = 16;

    private static readonly string StateFolders = Path.Combine(Path.GetTempPath(), $"presence-state-{Guid.NewGuid():N}");

    /// <summary>Returns an unused path for a server's default store, which is deleted when the tests end.</summary>
    public static string NewStateFolder() => Path.Combine(StateFolders, $"{Guid.NewGuid():N}");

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

        // No server may write to the state folder of the user who runs the tests.
        Environment.SetEnvironmentVariable("STATE_DIRECTORY", NewStateFolder());
        AppDomain.CurrentDomain.ProcessExit += (_, _) => DeleteStateFolders();

        ThreadPool.GetMinThreads(out var workers, out var completionPorts);
        ThreadPool.SetMinThreads(workers + SpareThreads, completionPorts);

        // The load of other tests must not make a node shed updates, warn, or detect failures late.
        ProcessLoad.Shared = new FakeRuntime(new FakeTimeProvider()).Load;
    }

    private static void DeleteStateFolders()
    {
        try
        {
            Directory.Delete(StateFolders, recursive: true);
        }
        catch (IOException)
        {
            // No server has created the folder, or Windows still has a file open.
        }
    }
}
