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

    private SimulatedNode? _asked;
    private Action _breakOff = () => { };
    private bool _isOver;

    /// <summary>Whether a step is in progress.</summary>
    public bool IsBusy { get; private set; }

    public void Start() => Begin(backend.Step());

    /// <summary>Lets the current step finish, and starts no more.</summary>
    public void Stop() => _isOver = true;

    /// <summary>Sends the final requests. The backend must be stopped and not busy.</summary>
    public void Settle() => Begin(backend.Settle());

    /// <summary>Aborts the pending request if it was sent to this node.</summary>
    public void Ended(SimulatedNode node)
    {
        if (node == _asked)
        {
            _breakOff();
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
            Ask(requests);
            return;
        }

        IsBusy = false;
        cluster.Events.After(backend.NextRest(), () =>
        {
            if (!_isOver)
            {
                Start();
            }
        });
    }

    private void Ask(IEnumerator<ImmutableArray<LeaseChange>> requests)
    {
        var (changes, through, began) = (requests.Current, backend.NextNode(), cluster.Events.Elapsed);
        var isOver = false;
        _breakOff = () => Complete(WriteAnswer.None);
        _asked = cluster.At(through).Find(node => node.Shards.Count > 0);
        cluster.Events.After(_asked is null ? RefusedAfter : WaitTimeout, _breakOff);
        if (_asked is not null)
        {
            Send(_asked, changes, Complete);
        }

        void Complete(WriteAnswer answer)
        {
            if (isOver)
            {
                return;
            }

            isOver = true;
            if (backend.Take(changes, through, new Span(began, cluster.Events.Elapsed), answer, $"{answer}"))
            {
                Next(requests);
            }
            else
            {
                Ask(requests);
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
