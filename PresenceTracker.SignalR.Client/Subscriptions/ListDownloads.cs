using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// Detects a list that is too large for the link. It is one SignalR message, so a timeout closes the connection, and the next connection
/// would start the same download again. The JavaScript client has the same rules. Used only within the <see cref="ClientLoop"/>.
/// </summary>
internal sealed class ListDownloads(ClientLoop loop)
{
    private const int LossesBeforePause = 3;
    private const int FirstPauseSeconds = 30;
    private const int PauseSecondsMax = 600;

    // The timer of a retry can fire slightly early.
    private static readonly TimeSpan TimerMargin = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan OverdueAfter = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ProbedMax = TimeSpan.FromMinutes(2);

    // A stuck list ends the connection before a call times out. A call that has no reply for longer hangs on the server.
    private static readonly TimeSpan UnansweredMax = TimeSpan.FromSeconds(33);

    // In the order of the calls.
    private readonly List<Download> _pending = [];
    private readonly Dictionary<string, (int Count, TimeSpan RetryAt)> _losses = new(StringComparer.Ordinal);

    public bool IsAnyPending => _pending.Count > 0;

    /// <summary>Makes a call after which the server sends the topic's list, unless that list is paused after lost connections.</summary>
    public void Request(string topic, HubSession session, Step step, Action<JsonElement> accepted, Action<HubException> rejected)
    {
        if (_losses.TryGetValue(topic, out var losses) && losses.RetryAt - loop.Now is var pause && pause > TimerMargin)
        {
            var error = new ListTooLargeException(topic, losses.Count, pause).WithCode(PresenceErrorCodes.TooLarge);
            session.Invoke(step.Method, step.Arguments, accepted, rejected, error);
            return;
        }

        // A list that risks a pause gets a head start, so that it cannot fail because another list overtakes it.
        if (_pending.Exists(other => _losses.GetValueOrDefault(other.Topic).Count >= LossesBeforePause - 1))
            session.After(OverdueAfter, () => Start(topic, session, step, accepted, rejected));
        else
            Start(topic, session, step, accepted, rejected);
    }

    /// <summary>The list has arrived, or is no longer needed.</summary>
    public void Forget(string topic)
    {
        StopWaiting(topic);
        _losses.Remove(topic);
    }

    public void OnSessionEnded()
    {
        // Only one list is at fault. The others, and their replies, were waiting behind it.
        var overdue = _pending.FindAll(download => loop.Now >= download.OverdueAt);
        var suspect = overdue.Find(download => download.IsAccepted)
            ?? overdue.Find(download => loop.Now - download.StartedAt < UnansweredMax);
        if (suspect is not null)
        {
            var count = _losses.GetValueOrDefault(suspect.Topic).Count + 1;
            var seconds = count < LossesBeforePause ? 0 : FirstPauseSeconds * Math.Pow(2, count - LossesBeforePause);
            _losses[suspect.Topic] = (count, loop.Now + TimeSpan.FromSeconds(Math.Min(seconds, PauseSecondsMax)));
        }

        _pending.ForEach(download => download.ProbeTimer?.Dispose());
        _pending.Clear();
    }

    private void Start(string topic, HubSession session, Step step, Action<JsonElement> accepted, Action<HubException> rejected)
    {
        var download = new Download(topic, loop.Now);
        StopWaiting(topic);
        _pending.Add(download);
        ProbeLater();
        session.Invoke(step.Method, step.Arguments, OnAccepted, OnRejected);

        void OnAccepted(JsonElement reply)
        {
            download.IsAccepted = true;
            accepted(reply);
        }

        // A slow authorizer or a busy node holds the list back, and a custom hub may send none. A reply shows that no list is blocking yet.
        void ProbeLater() => download.ProbeTimer = loop.After(OverdueAfter, () => session.Ping(OnResponded));

        void OnResponded()
        {
            if (!_pending.Contains(download))
                return;

            download.OverdueAt = loop.Now + (2 * OverdueAfter);
            if (loop.Now - download.StartedAt < ProbedMax)
                ProbeLater();
            else
                Forget(topic);
        }

        void OnRejected(HubException error)
        {
            StopWaiting(topic);
            rejected(error);
        }
    }

    private void StopWaiting(string topic)
    {
        _pending.Find(download => download.Topic == topic)?.ProbeTimer?.Dispose();
        _pending.RemoveAll(download => download.Topic == topic);
    }

    private sealed class Download(string topic, TimeSpan startedAt)
    {
        public string Topic => topic;

        public TimeSpan StartedAt { get; } = startedAt;

        /// <summary>When the call, or the next probe after a reply, has waited too long.</summary>
        public TimeSpan OverdueAt { get; set; } = startedAt + OverdueAfter;

        public IDisposable? ProbeTimer { get; set; }

        public bool IsAccepted { get; set; }
    }
}
