using System.IO.Pipes;
using System.Runtime;

namespace PresenceTracker.Load;

/// <summary>Reads this process's thread pool and garbage collector.</summary>
internal sealed class RuntimeSensor : IRuntimeSensor
{
    private readonly byte[] _buffer = new byte[1];
    private (Stream Reader, Stream Writer)? _pipe;

    public long QueuedWork => ThreadPool.PendingWorkItemCount;

    public bool UsesDynamicPgo => IsOn("TieredCompilation") && IsOn("TieredPGO");

    public int HeapCount => GCSettings.IsServerGC ? Environment.ProcessorCount : 1;

    public long HeapLimit => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    public long RetainedBytes
    {
        get
        {
            var latest = GC.GetGCMemoryInfo();
            return latest.HeapSizeBytes - latest.FragmentedBytes;
        }
    }

    public long LastFullCollection => Math.Max(GC.GetGCMemoryInfo(GCKind.Background).Index, GC.GetGCMemoryInfo(GCKind.FullBlocking).Index);

    public void Enqueue(IThreadPoolWorkItem item) => ThreadPool.UnsafeQueueUserWorkItem(item, preferLocal: false);

    public void ProbeSocketRead(Action completed) => _ = ProbeAsync(completed);

    public void StartFullCollection() => GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);

    // The runtime does not report these settings. An environment variable overrides the project's property.
    private static bool IsOn(string setting) =>
        (Environment.GetEnvironmentVariable($"DOTNET_{setting}") ?? Environment.GetEnvironmentVariable($"COMPlus_{setting}"))
            is { Length: > 0 } value
            ? value != "0"
            : !AppContext.TryGetSwitch($"System.Runtime.{setting}", out var isOn) || isOn;

    private static (Stream Reader, Stream Writer) OpenPipe()
    {
        var reader = new AnonymousPipeServerStream(PipeDirection.In);
        return (reader, new AnonymousPipeClientStream(PipeDirection.Out, reader.ClientSafePipeHandle));
    }

    // On Unix, socket events wait in a queue of their own, which is a single work item however long it is. The reads of a pipe pass
    // through the same queue, and need no port. On Windows, such a read is an ordinary work item.
    private async Task ProbeAsync(Action completed)
    {
        try
        {
            var (reader, writer) = _pipe ??= OpenPipe();
            var reading = reader.ReadExactlyAsync(_buffer);
            writer.WriteByte(0);
            await reading.ConfigureAwait(false);
        }
        catch (IOException)
        {
            // The process is out of file descriptors, so time a work item instead.
            await Task.Yield();
        }
        finally
        {
            completed();
        }
    }
}
