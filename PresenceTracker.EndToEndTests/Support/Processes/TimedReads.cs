namespace PresenceTracker.EndToEndTests.Support.Processes;

/// <summary>
/// Lists a topic every millisecond on a dedicated thread. It records the duration of each call once the node knows a minimum number of
/// nodes, including itself.
/// </summary>
internal sealed class TimedReads : IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(1);

    private readonly ManualResetEventSlim _stop = new();
    private readonly List<TimeSpan> _times = [];
    private readonly Thread _thread;

    public TimedReads(Tracker tracker, string topic, int nodesMin)
    {
        _thread = new Thread(() => Run(tracker, topic, nodesMin)) { IsBackground = true };
        _thread.Start();
    }

    public NodeReply.ReadTimes Stop()
    {
        _stop.Set();
        _thread.Join();
        _times.Sort();
        return _times.Count == 0
            ? new NodeReply.ReadTimes(0, default, default, default)
            : new NodeReply.ReadTimes(_times.Count, Quantile(0.5), Quantile(0.99), _times[^1]);
    }

    public void Dispose()
    {
        _stop.Set();
        _thread.Join();
        _stop.Dispose();
    }

    private void Run(Tracker tracker, string topic, int nodesMin)
    {
        var isRecording = false;
        do
        {
            var began = Stopwatch.GetTimestamp();
            var listed = tracker.List(topic).ToList();
            var took = Stopwatch.GetElapsedTime(began);
            GC.KeepAlive(listed);
            isRecording = isRecording || tracker.Nodes.Count >= nodesMin;
            if (isRecording)
            {
                _times.Add(took);
            }
        } while (!_stop.Wait(Pause));
    }

    private TimeSpan Quantile(double share) => _times[(int)((_times.Count - 1) * share)];
}
