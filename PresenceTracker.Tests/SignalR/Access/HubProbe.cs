using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http.Connections;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>SignalR's own client, which calls hub methods.</summary>
/// <param name="withNotices">Whether it asks for the events that report why a subscription ended, as our clients do.</param>
internal sealed partial class HubProbe(HttpTransportType transport, bool withNotices, string[] methods) : Probe
{
    private HubConnection _connection = null!;

    public override async Task OpenAsync(Visitor visitor)
    {
        var firstToken = visitor.Cluster.FirstTokenOf(visitor);
        _connection = InMemoryServers
            .ConnectionBuilder()
            .WithUrl(visitor.Server.Hub, transport, http =>
            {
                http.Headers = visitor.Headers;
                http.AccessTokenProvider = () => Task.FromResult<string?>(firstToken ?? visitor.Token);
            })
            .Build();
        foreach (
            var name in (string[])
                [
                    "presence_state",
                    "presence_diff",
                    "presence_count",
                    "presence_message",
                    "presence_ended",
                    "presence_view",
                    "presence_view_closed",
                ]
        )
        {
            _connection.On<string?, JsonElement>(name, (_, data) => Record(data.GetRawText()));
        }

        foreach (var name in (string[])["keys_state", "keys_diff", "presence_closing"])
        {
            _connection.On<JsonElement>(name, data => Record(data.GetRawText()));
        }

        // Only the codes, as for a rejected call: the keys and reasons repeat the client's request, and would look like leaked data.
        _connection.On<Dictionary<string, JsonElement>>("presence_keys_rejected", notices =>
            notices.Values.ToList().ForEach(notice => RecordCode(notice.GetProperty("code").GetString()!))
        );
        _connection.Closed += reason =>
        {
            // Between two polls there is no request that could carry the notice, and the next one has the expired token.
            if ((!withNotices && reason is HubException) || (transport == HttpTransportType.LongPolling && reason is not null))
            {
                RecordCode(NoCode);
            }
            return Task.CompletedTask;
        };
        try
        {
            await _connection.StartAsync().InTime();
            if (Interlocked.Exchange(ref firstToken, null) is not null)
            {
                // The server has finished the handshake only when it answers a call.
                await _connection.InvokeAsync("GetPresenceUserId").InTime();
                await _connection.RefreshAuthenticationAsync().InTime();
            }

            foreach (var method in withNotices ? methods.Prepend("EnablePresenceNotices") : methods)
            {
                Record($"{await _connection.InvokeCoreAsync<JsonElement>(method, ArgumentsOf(method, visitor)).InTime()}");

                // Its outcome arrives in an event, which SignalR's client can handle after the reply.
                if (method == "WatchPresenceKeys")
                    await UntilAsync(() => Code is not null || Received.Contains(visitor.MarkerKey(0), StringComparison.Ordinal));
            }
        }
        catch (HttpRequestException refused) when (refused.StatusCode == HttpStatusCode.Unauthorized)
        {
            await RecordRejectionAsync(visitor, new(HttpMethod.Post, $"{visitor.Server.Hub}/negotiate?access_token={visitor.Token}"));
        }
        catch (HttpRequestException refused) when (refused.StatusCode == HttpStatusCode.Forbidden)
        {
            RecordCode("Forbidden");
        }
        catch (HubException refused)
        {
            RecordCode(CodedType().Match(refused.Message).Groups[1].Value);
        }
    }

    public override Task TrySendAsync(Visitor visitor, string text) =>
        Xunit.Record.ExceptionAsync(() => _connection.InvokeAsync("SendToTopic", visitor.Topic, "said", text).InTime());

    public override async Task<bool> TryRenewTokenAsync(Visitor visitor)
    {
        if (!methods.Contains("RenewPresenceToken") || visitor.Token == "")
            return false;

        await _connection.InvokeAsync("RenewPresenceToken", visitor.Token).InTime();
        return true;
    }

    public override ValueTask DisposeAsync() => _connection.DisposeAsync();

    private static object?[] ArgumentsOf(string method, Visitor visitor) =>
        method switch
        {
            "EnablePresenceNotices" => [],
            "RenewPresenceToken" => [visitor.Token == "" ? null : visitor.Token],
            "WatchPresenceKeys" => [visitor.MarkerKeys, 0, visitor.MarkerKeys.Length],
            "WatchPresenceView" => ["page", new { topic = visitor.Topic, limit = 50 }],
            "Join" or "TrackPresence" => [visitor.Topic, visitor.Key, null],
            "SendToTopic" => [visitor.Topic, "said", 1],
            "SubscribeKeys" or "IsOnline" or "SecondsSinceSeen" => [visitor.MarkerKeys],
            _ => [visitor.Topic],
        };

    [GeneratedRegex(@"(\w+)HubException: ")]
    private static partial Regex CodedType();
}
