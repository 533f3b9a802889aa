using System.Threading.Channels;

namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

/// <summary>A plain SignalR client of <see cref="GuestsHub"/>. It checks that each report's changes lead to that report's list.</summary>
internal sealed class GuestClient : IAsyncDisposable
{
    private readonly Channel<string> _events = Channel.CreateUnbounded<string>();

    public GuestClient(Uri server, string? user, Action<IHubConnectionBuilder>? configure = null, string? clientId = null)
    {
        var url = new Uri(server, user is null ? GuestsHub.Path : $"{GuestsHub.Path}?user={user}");
        url = clientId is null ? url : new Uri(url, $"?presence_client={clientId}");
        var builder = InMemoryServers.ConnectionBuilder().WithUrl(url);
        configure?.Invoke(builder);
        Connection = builder.Build();
        Connection.On<RoomReport>("room", Apply);
        Connection.On<string>("said", text => _events.Writer.TryWrite(text));
        Connection.Closed += _ => Task.FromResult(_events.Writer.TryWrite("closed"));
    }

    public HubConnection Connection { get; }

    /// <summary>The last report of each room.</summary>
    public ConcurrentDictionary<string, RoomReport> Rooms { get; } = [];

    /// <summary>The reports that added a member twice, removed an absent one, or did not lead to their list.</summary>
    public ConcurrentQueue<string> Errors { get; } = [];

    public int Unread => _events.Reader.Count;

    public Task CallAsync(string method, params object?[] arguments) => Connection.InvokeCoreAsync(method, arguments).InTime();

    public Task<RoomMember<Guest>?> FindAsync(string? room = null) => Connection.InvokeAsync<RoomMember<Guest>?>("Find", room).InTime();

    public Task<string> ListAsync(string room) => Connection.InvokeAsync<string>("List", room).InTime();

    public async Task<string> FailsAsync(string method, params object?[] arguments) =>
        (await Assert.ThrowsAsync<HubException>(() => CallAsync(method, arguments))).Message;

    public Task<string> NextAsync() => _events.Reader.ReadAsync().AsTask().InTime();

    /// <summary>Asserts that exactly these events come next.</summary>
    public async Task ReceivesAsync(params string[] expected)
    {
        foreach (var next in expected)
            Assert.Equal(next, await NextAsync());
        Assert.Empty(Errors);
    }

    /// <summary>Asserts that the server has sent nothing more so far.</summary>
    public async Task HasReceivedNothingAsync()
    {
        await CallAsync("Echo", "nothing");
        await ReceivesAsync("nothing");
    }

    /// <summary>Skips events until the room has these members.</summary>
    public async Task SeesAsync(string names)
    {
        while (!(await NextAsync()).EndsWith($" = {names}", StringComparison.Ordinal)) { }
        Assert.Empty(Errors);
    }

    public ValueTask DisposeAsync() => Connection.DisposeAsync();

    private void Apply(RoomReport report)
    {
        var known = (report.IsFirstCall ? report : Rooms.GetValueOrDefault(report.Room))?.Members.ToDictionary(member => member.Id);
        var isValid =
            known is not null
            && report.Joined.All(member => known.TryAdd(member.Id, member))
            && report.Changed.All(member => known.Remove(member.Id, out var old) && old != member && known.TryAdd(member.Id, member))
            && report.Left.All(member => known.Remove(member.Id, out var last) && last == member)
            && known.Count == report.Members.Count
            && report.Members.All(known.ContainsValue);
        if (!isValid)
            Errors.Enqueue($"'{report}' after '{Rooms.GetValueOrDefault(report.Room)}'");
        Rooms[report.Room] = report;
        _events.Writer.TryWrite($"{report}");
    }
}
