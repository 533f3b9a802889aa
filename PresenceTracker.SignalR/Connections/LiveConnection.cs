using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;

namespace PresenceTracker.SignalR.Connections;

/// <summary>An open client connection, which <see cref="Drain"/> moves to another node at shutdown. Dispose it when it has ended.</summary>
/// <param name="close">Closes the connection in a way that makes its client reconnect.</param>
internal sealed class LiveConnection(ConnectionGate gate, Action close) : IDisposable
{
    private volatile bool _isClosed;

    /// <summary>Returns the current session. Null for a connection that has no presences.</summary>
    public Func<ClientSession?>? Session { get; set; }

    /// <summary>Asks the client to open a new connection before it closes this one. Null if the client cannot do that.</summary>
    public Action? AskToMove { get; set; }

    /// <summary>Canceled when SignalR's transport has ended. Null if the connection is not that of a hub.</summary>
    public CancellationToken? HubClosed { get; init; }

    /// <summary>Set after SignalR's handshake, if the hub has presence or the backplane.</summary>
    public HubConnectionContext? Hub { get; set; }

    public bool IsOpen => !_isClosed;

    /// <summary>The presences of the session's subscriptions (slots). The drain keeps them listed while the client moves.</summary>
    public PresenceId[] Presences() => Session?.Invoke()?.Driver.Read(PresencesOf) ?? [];

    public void Close()
    {
        try
        {
            if (!Interlocked.Exchange(ref _isClosed, true))
                close();
        }
        catch (ObjectDisposedException)
        {
            // The connection ended by itself at the same moment.
        }
    }

    /// <summary>Closes a hub's connection after the messages that were sent to it, and waits until its transport has ended.</summary>
    public async Task CloseHubAsync()
    {
        // Closing discards a message that waits for another write. SignalR writes in order, so the ping completes after all of them.
        if (Hub is { } hub)
            await hub.WriteAsync(PingMessage.Instance).AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Close();
        var ended = new TaskCompletionSource();
        HubClosed!.Value.Register(ended.SetResult);
        await ended.Task.ConfigureAwait(false);
    }

    public void Dispose()
    {
        _isClosed = true;
        gate.Remove(this);
    }

    private static PresenceId[] PresencesOf(SessionCore core)
    {
        var tracked = core.Slots.Values.Select(slot => slot.Grant?.Spec).Where(spec => spec?.Owner is not null);
        return [.. tracked.Select(spec => new PresenceId(spec!.Topic!, spec.Key!, spec.Owner!.Id))];
    }
}
