using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// Keeps one view (a live query) on the server in step with the query that the application wants. The reconciler sends the hub call that
/// <c>Plan</c> returns, and calls <c>Publish</c> to notify the application. Results arrive as frames (<c>presence_view</c> events) that do
/// not name their query: only a query's first frame is marked, with <c>reset</c>. The next query therefore waits for that frame.
/// </summary>
/// <param name="changed">Called when the data or the error has changed.</param>
internal sealed class HubViewSubscription(Reconciler reconciler, string id, Action changed) : Subscription
{
    private const string ViewsUnsupported = "The hub does not support views. It needs the method WatchPresenceView of PresenceHub.";

    // Half of the server's default call rate, so that scrolling leaves room for other calls.
    private static readonly TimeSpan QueryInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan FirstFrameTimeout = TimeSpan.FromSeconds(5);

    private readonly Retry _retry = new(reconciler);
    private HubViewQuery? _sent;
    private HubViewQuery? _confirmed;

    // Set when the server closes the view, so that the query that it last accepted (_confirmed) is sent again.
    private bool _mustResend;

    // A close that arrives during a call may concern the old or the new query, so even an accepted call is then repeated.
    private bool _wasClosedDuringCall;
    private bool _hasFirstFrame;
    private IDisposable? _firstFrameTimer;
    private IDisposable? _intervalTimer;
    private bool _receivesFrames;

    // Whether the application sees the data as live. Unlike _receivesFrames, it stays true while the client moves to another node.
    private bool _isActive;
    private bool _hasNewData;
    private (bool IsActive, HubException? Error, PresenceSubscriptionStatus? Status) _published;

    public override string Subject => Desired?.Topic is { } topic ? $"a view of {topic}" : "a view";

    public override bool IsActiveWithoutData => _isActive && !_receivesFrames;

    public string Id => id;

    /// <summary>Null if the view is no longer wanted.</summary>
    public HubViewQuery? Desired { get; private set; }

    /// <summary>The latest result, which can belong to an earlier query or connection.</summary>
    public ViewData? Data { get; private set; }

    public bool IsUnused => Desired is null && _confirmed is null;

    /// <param name="hasResult">Whether the data covers the key, topic or page whose status the caller wants.</param>
    public ViewPart AsPart(bool hasResult) => new(HasData: Data is not null, hasResult, _isActive, _retry);

    /// <param name="query">Null to close the view permanently.</param>
    public void SetQuery(HubViewQuery? query)
    {
        if (query == Desired)
            return;

        // The error of another query says nothing about this one, unless the server is overloaded or unavailable.
        Desired = query;
        if (_retry.Error is { } error && (query is null || !ErrorPolicy.IsTransient(error)))
            _retry.Clear();
    }

    public override Step? Plan()
    {
        if (_retry.IsBlocked)
            return null;
        if (Desired is null)
            return _confirmed is null ? null : Unwatch();
        return (Desired != _confirmed || _mustResend) && _firstFrameTimer is null && _intervalTimer is null ? Watch(Desired) : null;
    }

    public override void Publish(Step? next)
    {
        if (Desired == _confirmed && !_mustResend && InFlight is null)
            _retry.Clear();
        if (reconciler.Connector.StoppedBy is not null)
            Data = null;

        _isActive = _receivesFrames || (_isActive && Data is not null && Desired is not null && reconciler.IsRestoring);
        var current = (_isActive, _retry.ReportedError, _retry.Status);
        if (!_hasNewData && current == _published)
            return;

        (_published, _hasNewData) = (current, false);
        changed();
    }

    public override void Reset()
    {
        (_confirmed, _mustResend, _receivesFrames) = (null, false, false);
        StopWaitingForFirstFrame();
    }

    public override void RetryNow() => _retry.Restart();

    public void OnFrame(JsonElement frame)
    {
        // The first frame can arrive before or after the reply. Without a query, the frame is from an earlier connection.
        if (ViewData.IsReset(frame) && (InFlight is null ? _confirmed : _sent) is { } query)
        {
            (Data, _receivesFrames, _hasFirstFrame) = (new ViewData(query), true, true);
            StopWaitingForFirstFrame();
        }

        if (!_receivesFrames)
            return;

        Data!.Apply(frame, reconciler.Json.Options);
        _hasNewData = true;
        Publish(InFlight);
    }

    public override void OnEnded(HubException error)
    {
        (Data, _receivesFrames, _mustResend, _wasClosedDuringCall) = (null, false, true, true);
        StopWaitingForFirstFrame();
        if (Desired is not null)
            _retry.Fail(error, mayReconnect: ErrorPolicy.NeedsToken(error.GetErrorCode()));
    }

    private static HubException ExplainMissingMethod(HubException error) =>
        error.IsMissingMethod() ? new HubException(ViewsUnsupported, error).WithCode(PresenceErrorCodes.InvalidRequest) : error;

    private Step Watch(HubViewQuery query)
    {
        // A query with fewer keys counts as a removal, because it can make room for another view within the connection's limit.
        var kind =
            _confirmed is null || query.Names?.Count > _confirmed.Names?.Count ? StepKind.Addition
            : query.Names?.Count < _confirmed.Names?.Count ? StepKind.Removal
            : StepKind.Update;
        return new Step(kind, "WatchPresenceView", [id, query.ToJson()], OnAccepted, OnRejected) { Sending = OnSending };

        void OnSending()
        {
            (_sent, _hasFirstFrame, _wasClosedDuringCall) = (query, false, false);
            _intervalTimer = reconciler.Loop.After(QueryInterval, () => _intervalTimer = null);
        }

        void OnAccepted()
        {
            (_confirmed, _mustResend) = (query, _wasClosedDuringCall);
            if (!_hasFirstFrame && !_mustResend)
                _firstFrameTimer = reconciler.Loop.After(FirstFrameTimeout, StopWaitingForFirstFrame);
        }

        void OnRejected(HubException error)
        {
            // The server keeps the previous query, so a reset that arrived during this call belongs to that one.
            if (_receivesFrames && _confirmed is not null)
                Data!.Query = _confirmed;
            else
                (Data, _receivesFrames) = (null, false);
            _hasNewData = true;

            if (query == Desired || ErrorPolicy.IsTransient(error))
                _retry.Fail(ExplainMissingMethod(error));
        }
    }

    private Step Unwatch()
    {
        return new Step(StepKind.Removal, "UnwatchPresenceView", [id], Reset, OnRejected);

        void OnRejected(HubException error)
        {
            if (ErrorPolicy.IsTransient(error))
                _retry.Fail(error);
            else
                Reset();
        }
    }

    private void StopWaitingForFirstFrame()
    {
        _firstFrameTimer?.Dispose();
        _firstFrameTimer = null;
    }
}
