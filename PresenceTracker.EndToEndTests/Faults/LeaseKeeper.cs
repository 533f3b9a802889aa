using System.Net.Sockets;
using PresenceTracker.Simulator.Histories;
using PresenceTracker.Simulator.Workloads;

namespace PresenceTracker.EndToEndTests.Faults;

/// <summary>Sends a simulated backend's lease changes to the Hosts: one key with PUT or DELETE, several with POST.</summary>
/// <param name="clock">The clock for the history's timestamps.</param>
internal sealed class LeaseKeeper(Backend backend, History history, Stopwatch clock, IReadOnlyList<HttpClient> hosts)
{
    public async Task RunAsync(CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            await SendAllAsync(backend.Step());
            await Pace.DelayAsync(backend.NextPause(), end);
        }
    }

    public Task SettleAsync() => SendAllAsync(backend.Reconcile());

    private async Task SendAllAsync(IEnumerable<ImmutableArray<LeaseChange>> requests)
    {
        foreach (var changes in requests)
        {
            while (!await TryCompleteAsync(changes))
            {
                // Retry on another Host.
            }
        }
    }

    private async Task<bool> TryCompleteAsync(ImmutableArray<LeaseChange> changes)
    {
        var (hostIndex, began) = (backend.NextNode(), clock.Elapsed);
        var (answer, text) = (WriteAnswer.None, "");
        try
        {
            using var response = await SendAsync(hosts[hostIndex], changes);
            text = await response.Content.ReadAsStringAsync();
            answer = AnswerOf(response.StatusCode, text);
            if (answer == WriteAnswer.None && response.StatusCode != HttpStatusCode.OK)
            {
                history.AddError($"Host {hostIndex} answered {(int)response.StatusCode}: {text}");
            }
        }
        catch (Exception unanswered) when (unanswered is HttpRequestException or SocketException or OperationCanceledException)
        {
            // The Host was killed or is paused.
        }

        return backend.RecordResult(changes, hostIndex, new Span(began, clock.Elapsed), answer, text);
    }

    private Task<HttpResponseMessage> SendAsync(HttpClient host, ImmutableArray<LeaseChange> changes) =>
        changes switch
        {
            [{ Number: null } end] => host.DeleteAsync(WebServer.PathOf(backend.Topic, end.Key, "")),
            [var only] => host.PutAsync(
                WebServer.PathOf(backend.Topic, only.Key, $"?lease={LeaseWrite.Lease.TotalSeconds}s"),
                JsonContent.Create(new { n = only.Number })
            ),
            _ => host.PostAsync($"api/presences?lease={LeaseWrite.Lease.TotalSeconds}s", Lines(changes)),
        };

    private StringContent Lines(IEnumerable<LeaseChange> changes) =>
        new(
            string.Join(
                '\n',
                changes.Select(change =>
                    new JsonObject
                    {
                        ["topic"] = backend.Topic,
                        ["key"] = change.Key,
                        ["meta"] = new JsonObject { ["n"] = change.Number },
                    }.ToJsonString()
                )
            ),
            Encoding.UTF8,
            "application/x-ndjson"
        );

    private static WriteAnswer AnswerOf(HttpStatusCode status, string text) =>
        status switch
        {
            HttpStatusCode.OK when JsonNode.Parse(text)!["failed"]?.GetValue<int>() > 0 => WriteAnswer.None,
            HttpStatusCode.OK or HttpStatusCode.NoContent => WriteAnswer.Done,
            HttpStatusCode.NotFound => WriteAnswer.NotTracked,
            HttpStatusCode.ServiceUnavailable => WriteAnswer.Refused,
            _ => WriteAnswer.None,
        };
}
