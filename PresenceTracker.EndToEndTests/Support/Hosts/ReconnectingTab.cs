using System.Net.Sockets;
using System.Net.WebSockets;

namespace PresenceTracker.EndToEndTests.Support.Hosts;

/// <summary>
/// A hub client that reconnects to the next available Host whenever its connection closes, as if behind a load balancer. It ignores the
/// events that it receives.
/// </summary>
internal sealed class ReconnectingTab : IAsyncDisposable
{
    private readonly CancellationTokenSource _end = new();
    private readonly IReadOnlyList<Uri> _hosts;
    private readonly int _step;
    private readonly string _room;
    private readonly string _key;
    private readonly Task _reconnectLoop;
    private int _hostIndex;
    private volatile HubTab _tab;

    private ReconnectingTab(IReadOnlyList<Uri> hosts, int hostIndex, int step, string room, string key, HubTab tab)
    {
        (_hosts, _hostIndex, _step, _room, _key, _tab) = (hosts, hostIndex, step, room, key, tab);
        _reconnectLoop = StayConnectedAsync();
    }

    /// <summary>The Host that it is connected to; null while it reconnects.</summary>
    public Uri? Host => _tab.Ended.IsCompleted ? null : _hosts[Volatile.Read(ref _hostIndex)];

    /// <param name="hostIndex">The index of the first Host.</param>
    /// <param name="step">How far the index advances for each attempt. Must be coprime with the number of Hosts.</param>
    public static async Task<ReconnectingTab> OpenAsync(IReadOnlyList<Uri> hosts, int hostIndex, int step, string room, string key) =>
        new(hosts, hostIndex, step, room, key, await HubTab.OpenAsync(hosts[hostIndex], room, key));

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _reconnectLoop;
        await _tab.DisposeAsync();
        _end.Dispose();
    }

    private async Task StayConnectedAsync()
    {
        while (true)
        {
            await _tab.Ended.WaitAsync(_end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_end.IsCancellationRequested)
            {
                return;
            }

            await _tab.DisposeAsync();
            await ReconnectAsync();
        }
    }

    private async Task ReconnectAsync()
    {
        while (!_end.IsCancellationRequested)
        {
            var next = (_hostIndex + _step) % _hosts.Count;
            try
            {
                var tab = await HubTab.OpenAsync(_hosts[next], _room, _key);
                Volatile.Write(ref _hostIndex, next);
                _tab = tab;
                return;
            }
            catch (Exception error)
                when (error
                        is HttpRequestException
                            or SocketException
                            or WebSocketException
                            or IOException
                            or HubException
                            or InvalidOperationException
                            or OperationCanceledException
                )
            {
                // That Host is down or stopping.
                Volatile.Write(ref _hostIndex, next);
            }
        }
    }
}
