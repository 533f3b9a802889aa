using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Errors;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Sessions;

namespace PresenceTracker.Tests.SignalR.Views;

/// <summary>A client that records the frames of its views.</summary>
internal abstract class ViewClient(string user) : IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, ReceivedView> _views = new();

    public string User => user;

    public ReceivedView this[string id] => _views.GetOrAdd(id, _ => new ReceivedView());

    /// <summary>Opens or replaces a view, and waits for its first frame.</summary>
    public async Task<ReceivedView> OpenAsync(string id, object query)
    {
        var resets = this[id].Resets;
        await WatchAsync(id, query);
        await Expect.UntilAsync(() => this[id].Resets > resets, "the view's first frame");
        return this[id];
    }

    public abstract Task WatchAsync(string id, object? query);

    public abstract ValueTask DisposeAsync();
}

/// <summary>Uses SignalR's own client.</summary>
internal sealed class HubViewClient(string user, HubConnection connection) : ViewClient(user)
{
    public HubConnection Connection => connection;

    public static async Task<HubViewClient> ConnectAsync(HubApp app, string user, bool usesMessagePack = false)
    {
        var builder = InMemoryServers.ConnectionBuilder().WithUrl($"{app.Hub}?user={user}");
        var client = new HubViewClient(user, (usesMessagePack ? builder.AddMessagePackProtocol() : builder).Build());
        client.Connection.On<string, object>("presence_view", (id, frame) => client[id].Add(JsonSerializer.SerializeToNode(frame)!));
        client.Connection.On<string, object>("presence_view_closed", (id, notice) =>
            client[id].ClosedWith = $"{JsonSerializer.SerializeToNode(notice)!["code"]}"
        );
        await client.Connection.StartAsync().InTime();
        return client;
    }

    public override Task WatchAsync(string id, object? query) => connection.InvokeAsync("WatchPresenceView", id, query).InTime();

    public override ValueTask DisposeAsync() => connection.DisposeAsync();
}

/// <summary>Has a real session but no socket, whose buffers would hide a slow reader. While paused, it completes no write.</summary>
internal sealed class PausableViewClient : ViewClient, IPresenceClient, IViewClient
{
    private readonly ConnectionPresences _presences;
    private volatile TaskCompletionSource? _resumed;

    public PausableViewClient(HubApp app, string user)
        : base(user)
    {
        Caller = new PresenceCaller($"connection of {user}", user, User: null);
        _presences = ActivatorUtilities.CreateInstance<ConnectionPresences>(app.Services, this);
        _presences.Session.Start();
    }

    public PresenceCaller Caller { get; }

    public long RetainedBytes => _presences.Session.RetainedBytes;

    public ClientKind Kind => ClientKind.Hub;

    public CancellationToken Aborted => CancellationToken.None;

    public void Pause() => _resumed ??= new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Resume() => Interlocked.Exchange(ref _resumed, null)?.SetResult();

    public override Task WatchAsync(string id, object? query)
    {
        // Replacing a view waits for its current write.
        var watching = WatchWhilePausedAsync(id, query);
        Resume();
        return watching.InTime();
    }

    public Task WatchWhilePausedAsync(string id, object? query) =>
        _presences.Views.WatchAsync(id, ViewQueryJson.Parse(JsonSerializer.SerializeToElement(query)));

    public ValueTask SendAsync(FeedMessage message)
    {
        var written = _resumed?.Task ?? Task.CompletedTask;
        this[message.ViewId!].Add(JsonNode.Parse(message.Payload.Utf8)!);
        return new(written);
    }

    public Task ReportViewClosedAsync(string id, Refusal reason) => Task.FromResult(this[id].ClosedWith = $"{reason.Code}");

    public Task CloseAsync(Refusal reason) => Task.CompletedTask;

    public void Abort() => Resume();

    public override ValueTask DisposeAsync()
    {
        Resume();
        return new(_presences.CloseAsync());
    }
}
