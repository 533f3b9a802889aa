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
    private const int LossesMax = 3;

    private static readonly TimeSpan OverdueAfter = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ProbedMax = TimeSpan.FromMinutes(2);

    // A stuck list ends the connection before a call times out. A call that has no reply for longer hangs on the server.
    private static readonly TimeSpan UnansweredMax = TimeSpan.FromSeconds(33);

    // In the order of the calls.
    private readonly List<Download> _pending = [];
    private readonly Dictionary<string, int> _losses = new(StringComparer.Ordinal);

    /// <summary>Makes a call after which the server sends the topic's list, unless that list has cost too many connections.</summary>
    public void Request(string topic, HubSession session, Step step, Action<JsonElement> accepted, Action<HubException> rejected)
    {
        // A list's last attempt gets a head start, so that it cannot fail because another list overtakes it.
        if (_pending.Exists(other => _losses.GetValueOrDefault(other.Topic) == LossesMax - 1))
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
            _losses[suspect.Topic] = _losses.GetValueOrDefault(suspect.Topic) + 1;
        }
        else
        {
            // The next connection may use a faster network, so each failed list gets one more attempt.
            foreach (var (topic, losses) in _losses.ToList())
                _losses[topic] = Math.Min(losses, LossesMax - 1);
        }

        _pending.ForEach(download => download.ProbeTimer?.Dispose());
        _pending.Clear();
    }

    private void Start(string topic, HubSession session, Step step, Action<JsonElement> accepted, Action<HubException> rejected)
    {
        var download = new Download(topic, loop.Now);
        StopWaiting(topic);
        _pending.Add(download);
        session.Invoke(step.Method, step.Arguments, OnAccepted, OnRejected, RejectionOf(topic));

        void OnAccepted(JsonElement reply)
        {
            // A starting or busy node holds the list back, and a custom hub may send none. A reply shows that no list is blocking yet.
            if (_pending.Contains(download))
                ProbeLater();
            accepted(reply);
        }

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

    private HubException? RejectionOf(string topic) =>
        _losses.GetValueOrDefault(topic) < LossesMax
            ? null
            : new HubException(
                $"The list of '{topic}' is too large for this connection, which was lost {LossesMax} times while loading it. "
                    + "Join without the list, and use a view such as WatchPage."
            ).WithCode(PresenceErrorCodes.TooLarge);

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

        public bool IsAccepted => ProbeTimer is not null;
    }
}
