using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.SignalR.Http.Bulk;

/// <summary>The response to a bulk request: the number of items with each result.</summary>
internal sealed class BulkOutcome
{
    private const int ErrorsMax = 10;

    private readonly List<LineError> _errors = [];

    public int Tracked { get; private set; }

    public int Updated { get; private set; }

    /// <summary>Listed already with the same meta; the lease was renewed.</summary>
    public int Unchanged { get; private set; }

    public int Failed { get; private set; }

    /// <summary>The first ten errors.</summary>
    public IReadOnlyList<LineError> Errors => _errors;

    internal int Accepted => Tracked + Updated + Unchanged;

    public void Add(TrackStatus status)
    {
        if (status == TrackStatus.Tracked)
            Tracked++;
        else if (status == TrackStatus.Updated)
            Updated++;
        else
            Unchanged++;
    }

    public void Fail(int line, Refusal error)
    {
        Failed++;
        if (_errors.Count < ErrorsMax)
        {
            _errors.Add(new LineError(line, error.Message, error.Code.ToString()));
        }
    }
}

/// <param name="Line">The one-based line number, including blank lines.</param>
internal sealed record LineError(int Line, string Error, string Code);
