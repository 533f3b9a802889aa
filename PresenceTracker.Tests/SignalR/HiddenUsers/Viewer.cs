using System.Net.ServerSentEvents;
using System.Net.WebSockets;
using PresenceTracker.Tests.Blazor;

namespace PresenceTracker.Tests.SignalR.HiddenUsers;

/// <summary>One user who reads a room on every endpoint at once, with a <see cref="Screen"/> for each.</summary>
/// <param name="friends">Every key that can be in the room, including <see cref="UserId"/>.</param>
internal sealed class Viewer(Uri server, string token, string room, string[] friends) : IAsyncDisposable
{
    public const string UserId = "viewer";

    private readonly HttpClient _http = new() { BaseAddress = server, DefaultRequestHeaders = { Authorization = new("Bearer", token) } };
    private readonly CancellationTokenSource _end = new();
    private readonly List<Screen> _subscriptions = [];
    private readonly List<(Screen Screen, Func<Task> Refresh)> _lookups = [];
    private readonly List<IAsyncDisposable> _connections = [];
    private readonly List<Task> _readers = [];

    // Some endpoints list the viewer in the room.
    private readonly List<string> _ownPresences = [];
    private HubConnection _hub = null!;
    private bool _hasInitialState;

    public IEnumerable<Screen> Screens => _subscriptions.Concat(_lookups.Select(lookup => lookup.Screen));

    /// <summary>The pushed frames that changed nothing, since the first <see cref="ShowsAsync"/>.</summary>
    public IEnumerable<string> RedundantFrames => _subscriptions.SelectMany(screen => screen.RedundantFrames);

    /// <summary>Opens the endpoints that the standalone server offers to users.</summary>
    public async Task OpenAsync()
    {
        await OpenSocketAsync("Phoenix", new { key = UserId });
        _ownPresences.Add($"{UserId}=");
        var supabaseJoin = new { config = new { presence = new { enabled = true } }, access_token = token };
        await OpenSocketAsync("Supabase", supabaseJoin);
        await OpenHubAsync();
        await OpenViewsAsync();
        _readers.Add(ReadStreamAsync(WebServer.PathOf(room, "events")));
        foreach (var query in (string[])["", "?offset=0&limit=50", $"?keys={string.Join(',', friends)}"])
            AddLookup($"HTTP list{query.Split('=')[0]}", Detail.Statuses, () => GetAsync(WebServer.PathOf(room, $"presences{query}")));
        AddLookup("HTTP count", Detail.Counts, () => GetAsync(WebServer.PathOf(room, "count")));
    }

    /// <summary>Opens the endpoints that users can reach only in an application.</summary>
    /// <param name="pages">The services of a Blazor application.</param>
    public async Task OpenApplicationEndpointsAsync(IServiceProvider pages)
    {
        var (users, callbacks) = (NewConnection(UsersHub.Path), AddSubscription("AddPresence callbacks", Detail.Keys));
        users.On<string>("list", list => callbacks.Receive("keys_state", list.Split(',')));
        users.On<string>("online", user => callbacks.Receive("keys_diff", new { online = new[] { user } }));
        users.On<string>("offline", user => callbacks.Receive("keys_diff", new { offline = new[] { user } }));
        await users.StartAsync().InTime();
        _ownPresences.Add($"{UserId}=");

        var (page, blazor) = (new BlazorPage(pages, UserId), AddSubscription("Blazor", Detail.Statuses));
        _connections.AddRange(await InteractiveList.RenderAsync(page, room, blazor), page);

        _readers.Add(ReadStreamAsync("/api/events"));
        AddLookup("/api/presences", Detail.Keys, async () =>
            (await GetAsync($"/api/presences?topic={room}"))["presences"]!.AsArray().Select(row => $"{row!["key"]}")
        );
        AddLookup("/api/keys", Detail.Keys, async () =>
            from answer in await Task.WhenAll(friends.Select(key => GetAsync($"/api/keys/{key}")))
            where answer["topics"]!.AsArray().Count > 0
            select $"{answer["key"]}"
        );
        AddLookup("/api/topics", Detail.Counts, async () => (await GetAsync("/api/topics?limit=1"))["topics"]![0]!);
        AddLookup("/api/nodes", Detail.Counts, async () =>
            new
            {
                keys = (await GetAsync(WebServer.PathOf(room, "count")))["keys"],
                metas = (await GetAsync("/api/nodes"))["nodes"]!.AsArray().Sum(node => (int)node!["presences"]!),
            }
        );
    }

    /// <summary>Waits until every screen shows exactly these presences, each as <c>key=status</c>, and the viewer's own.</summary>
    public async Task ShowsAsync(params string[] others)
    {
        string[] presences = [.. others, .. _ownPresences];
        await Eventually.HoldsAsync($"{string.Join(',', presences)} on every screen", Expect.WaitTimeout, async () =>
        {
            // Refresh the lookups only once the subscriptions are correct. Polling earlier could exceed their rate limit.
            if (_subscriptions.TrueForAll(IsCorrect))
                await Task.WhenAll(_lookups.Select(lookup => lookup.Refresh()));
            var wrong = Screens.Where(screen => !IsCorrect(screen)).Select(screen => $"{screen.Name}: {screen.Text}").ToList();
            return wrong.Count == 0 ? null : string.Join('\n', wrong);
        });
        if (!_hasInitialState)
            _subscriptions.ForEach(screen => screen.RedundantFrames.Clear());
        _hasInitialState = true;

        bool IsCorrect(Screen screen) => screen.Text == screen.TextFor(presences);
    }

    public async Task<long?> SecondsSinceSeenAsync(string key) =>
        (await _hub.InvokeAsync<Dictionary<string, long?>>("SecondsSinceSeen", friends).InTime())[key];

    public async Task<JsonObject> GetAsync(string path) => (await _http.GetFromJsonAsync<JsonObject>(path))!;

    public void AssertNoFrameContains(string key) =>
        Assert.DoesNotContain(Screens.SelectMany(screen => screen.Frames), frame => frame.Contains(key, StringComparison.Ordinal));

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await Task.WhenAll(_readers).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var connection in _connections)
            await connection.DisposeAsync();
        _http.Dispose();
        _end.Dispose();
    }

    private async Task OpenHubAsync()
    {
        _hub = NewConnection("/hubs/presence");
        var (list, online) = (AddSubscription("Watch", Detail.Statuses), AddSubscription("WatchPresenceKeys", Detail.Keys));
        foreach (var name in (string[])["presence_state", "presence_diff"])
            _hub.On<string, JsonElement>(name, (_, data) => list.Receive(name, data));
        foreach (var name in (string[])["keys_state", "keys_diff"])
            _hub.On<JsonElement>(name, data => online.Receive(name, data));
        await _hub.StartAsync().InTime();
        await _hub.InvokeAsync("Watch", room).InTime();
        await _hub.InvokeAsync("WatchPresenceKeys", friends, 0, friends.Length).InTime();
        AddLookup("List", Detail.Statuses, () => _hub.InvokeAsync<JsonElement>("List", room));
        AddLookup("IsOnline", Detail.Keys, async () =>
            from answer in await _hub.InvokeAsync<Dictionary<string, bool>>("IsOnline", friends)
            where answer.Value
            select answer.Key
        );
    }

    private async Task OpenViewsAsync()
    {
        var (hub, count) = (NewConnection("/hubs/presence"), AddSubscription("WatchCount", Detail.Counts));
        (Screen Screen, object Query)[] views =
        [
            (AddSubscription("keys view", Detail.Statuses), new { topic = room, keys = friends }),
            (AddSubscription("page view", Detail.Page), new { topic = room, limit = Screen.PageSize }),
            (AddSubscription("counts view", Detail.Counts), new { topics = new[] { room } }),
        ];
        var screens = views.ToDictionary(view => view.Screen.Name, view => view.Screen);
        hub.On<string, JsonElement>("presence_count", (_, data) => count.Receive("presence_count", data));
        hub.On<string, JsonElement>("presence_view", (id, data) => screens[id].Receive("presence_view", data));
        await hub.StartAsync().InTime();
        await hub.InvokeAsync("WatchCount", room).InTime();
        foreach (var (screen, query) in views)
            await hub.InvokeAsync("WatchPresenceView", screen.Name, query).InTime();
    }

    private async Task OpenSocketAsync(string name, object join)
    {
        var (socket, screen) = (new ClientWebSocket(), AddSubscription(name, Detail.Statuses));
        await socket.ConnectAsync(new Uri($"ws://{server.Authority}/socket/websocket?vsn=2.0.0&access_token={token}"), _end.Token).InTime();
        await SendAsync(["1", "1", room, "phx_join", join]);
        _readers.AddRange(ReadAsync(), SendHeartbeatsAsync());

        Task SendAsync(object?[] frame) =>
            socket.SendAsync(JsonSerializer.SerializeToUtf8Bytes(frame), WebSocketMessageType.Text, endOfMessage: true, _end.Token);

        async Task SendHeartbeatsAsync()
        {
            using var timer = new PeriodicTimer(TimeSpan.FromSeconds(10));
            while (await timer.WaitForNextTickAsync(_end.Token))
                await SendAsync([null, "2", "phoenix", "heartbeat", new { }]);
        }

        async Task ReadAsync()
        {
            using (socket)
            {
                while (true)
                {
                    await using var message = WebSocketStream.CreateReadableMessageStream(socket);
                    var frame = (await JsonNode.ParseAsync(message, cancellationToken: _end.Token))!;
                    if ($"{frame[2]}" == room)
                        screen.Receive($"{frame[3]}", frame[4]!);
                }
            }
        }
    }

    private async Task ReadStreamAsync(string path)
    {
        var screen = AddSubscription(path, Detail.Statuses);
        await using var body = await _http.GetStreamAsync(path, _end.Token);
        await foreach (var item in SseParser.Create(body).EnumerateAsync(_end.Token))
        {
            if (item.EventType != "synced")
                screen.Receive(item.EventType, JsonNode.Parse(item.Data)!);
        }
    }

    private HubConnection NewConnection(string path)
    {
        var connection = new HubConnectionBuilder().WithUrl(new Uri(server, $"{path}?access_token={token}")).Build();
        _connections.Add(connection);
        return connection;
    }

    private Screen AddSubscription(string name, Detail detail)
    {
        _subscriptions.Add(new Screen(name, detail));
        return _subscriptions[^1];
    }

    private void AddLookup<T>(string name, Detail detail, Func<Task<T>> request)
        where T : notnull
    {
        var screen = new Screen(name, detail);
        var format = detail switch
        {
            Detail.Keys => "keys_state",
            Detail.Counts => "presence_count",
            _ => "presence_state",
        };
        _lookups.Add((screen, async () => screen.Receive(format, await request().InTime())));
    }
}
