using System.Globalization;

namespace PresenceTracker.Simulator.Workloads;

/// <summary>
/// Sends a <see cref="Backend"/>'s requests to simulated nodes, with the failure modes of HTTP. A stopped node refuses the connection, and
/// a crash aborts the request. A request to a paused node times out, but is applied when the node resumes.
/// </summary>
internal sealed class SimulatedBackend(SimulatedCluster cluster, Backend backend)
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan RefusedAfter = TimeSpan.FromMilliseconds(1);

    private SimulatedNode? _target;
    private Action _abort = () => { };
    private bool _isStopped;

    /// <summary>Whether a step is in progress.</summary>
    public bool IsBusy { get; private set; }

    public void Start() => Begin(backend.Step());

    /// <summary>Lets the current step finish, and starts no more.</summary>
    public void Stop() => _isStopped = true;

    /// <summary>Sends the final requests. The backend must be stopped and not busy.</summary>
    public void Reconcile() => Begin(backend.Reconcile());

    /// <summary>Aborts the pending request if it was sent to this node.</summary>
    public void Ended(SimulatedNode node)
    {
        if (node == _target)
        {
            _abort();
        }
    }

    private void Begin(IEnumerable<ImmutableArray<LeaseChange>> requests)
    {
        IsBusy = true;
        Next(requests.GetEnumerator());
    }

    private void Next(IEnumerator<ImmutableArray<LeaseChange>> requests)
    {
        if (requests.MoveNext())
        {
            SendCurrent(requests);
            return;
        }

        IsBusy = false;
        cluster.Events.After(backend.NextPause(), () =>
        {
            if (!_isStopped)
            {
                Start();
            }
        });
    }

    private void SendCurrent(IEnumerator<ImmutableArray<LeaseChange>> requests)
    {
        var (changes, slot, began) = (requests.Current, backend.NextNode(), cluster.Events.Elapsed);
        var isCompleted = false;
        _abort = () => Complete(WriteAnswer.None);
        _target = cluster.At(slot).Find(node => node.Shards.Count > 0);
        cluster.Events.After(_target is null ? RefusedAfter : WaitTimeout, _abort);
        if (_target is not null)
        {
            Send(_target, changes, Complete);
        }

        void Complete(WriteAnswer answer)
        {
            if (isCompleted)
            {
                return;
            }

            isCompleted = true;
            if (backend.RecordResult(changes, slot, new Span(began, cluster.Events.Elapsed), answer, $"{answer}"))
            {
                Next(requests);
            }
            else
            {
                SendCurrent(requests);
            }
        }
    }

    private void Send(SimulatedNode node, ImmutableArray<LeaseChange> changes, Action<WriteAnswer> answered) =>
        node.Forwarding.Write([.. changes.Select(change => OperationOf(node, change))], results => answered(
                results switch
                {
                    null or [{ Status: TrackStatus.Unanswered }] => WriteAnswer.Refused,
                    [{ Status: TrackStatus.NotTracked }] => WriteAnswer.NotTracked,
                    _ => WriteAnswer.Done,
                }
            ));

    private WriteOperation OperationOf(SimulatedNode node, LeaseChange change)
    {
        var id = new PresenceId(backend.Topic, change.Key, $"{WriteOperation.LeasePrefix}backend");
        if (change.Number is not { } number)
            return new WriteOperation.EndLease(id);

        var meta = Meta.TryParse(string.Create(CultureInfo.InvariantCulture, $$"""{"n":{{number}}}"""), out _)!;
        return new WriteOperation.Track(id, node.NextRef(), meta, TimeSpan.Zero, OrUpdate: true, LeaseWrite.Lease);
    }
}
