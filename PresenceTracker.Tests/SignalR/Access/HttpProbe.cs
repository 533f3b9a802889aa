namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>An HTTP request, or an event stream.</summary>
/// <param name="route">The method and the route pattern.</param>
/// <param name="query">Can contain <c>{topic}</c> too.</param>
/// <param name="body">The JSON of a POST. Can contain <c>{topic}</c> too.</param>
internal sealed class HttpProbe(string route, string query = "", string body = "1") : Probe
{
    private readonly CancellationTokenSource _end = new();
    private Task _reading = Task.CompletedTask;

    public override async Task OpenAsync(Visitor visitor)
    {
        var (method, pattern) = (route.Split(' ')[0], route.Split(' ')[1]);

        // Supabase's routes name a channel, which is a topic without its prefix.
        var topic = visitor.Topic.Replace("realtime:", "");
        var path = (pattern + query).Replace("{topic}", topic).Replace("{key}", visitor.MarkerKey(0)).Replace("{event}", "said");
        using var request = new HttpRequestMessage(new HttpMethod(method), path)
        {
            Content = method == "POST" ? new StringContent(body.Replace("{topic}", topic), Encoding.UTF8, "application/json") : null,
        };
        if (visitor.User is not null && visitor.Headers.Count == 0)
            request.Headers.Authorization = new("Bearer", visitor.Token);
        foreach (var (name, value) in visitor.Headers)
            request.Headers.Add(name, value);

        var response = await visitor.Server.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        _reading = ReadAsync(response);
        if (response.Content.Headers.ContentType?.MediaType != "text/event-stream")
        {
            await _reading;
            Assert.Equal(
                Code switch
                {
                    null => 2,
                    "Unauthenticated" or "TokenExpired" => 401,
                    "Unavailable" => 503,
                    _ => 403,
                },
                Code is null ? (int)response.StatusCode / 100 : (int)response.StatusCode
            );
        }
        else if (pattern == "/api/events")
        {
            // This stream leaves out the topics that the caller may not list.
            await UntilAsync(() => Code is not null || Received.Contains("event: synced", StringComparison.Ordinal));
            if (Code is null && !Received.Contains(visitor.MarkerKey(0), StringComparison.Ordinal))
                RecordCode(NoCode);
        }
    }

    public override async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _end.Dispose();
    }

    private async Task ReadAsync(HttpResponseMessage response)
    {
        using (response)
        {
            using var reader = new StreamReader(await response.Content.ReadAsStreamAsync(_end.Token));
            while (await reader.ReadLineAsync(_end.Token) is { } line)
            {
                Record(line);
                if (line.StartsWith(": Unavailable:", StringComparison.Ordinal))
                    RecordCode("Unavailable");
            }
        }
    }
}
