using CsCheck;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Client.Subscriptions;

namespace PresenceTracker.Tests.Clients.Model;

internal enum ModelAction
{
    Join,
    Watch,
    Update,
    Leave,
    Listen,
    Send,
    AddFriend,
    RemoveFriend,
    OpenView,
    ChangeView,
    CloseView,
    RenewToken,
    ChangeOtherUser,
    DropConnection,
    Move,
    DelayReply,
    RejectCall,
    BreakTokenProvider,
    ToggleTopicAccess,
    ToggleFriendAccess,
}

/// <param name="Target">Selects the room, the view or the friend.</param>
/// <param name="Variant">Selects the action's other arguments.</param>
internal sealed record ModelStep(ModelAction Action, int Target, int Variant, int WaitMilliseconds);

/// <summary>Applies random calls and faults to a client, stops the faults, and checks that the client converges.</summary>
internal sealed class ModelRun
{
    public static readonly string[] OwnKeys = ["me", "myself"];

    public static readonly Gen<ModelStep[]> Steps = Gen.Select(
        OneOf<ModelAction>([.. Enum.GetValues<ModelAction>(), ModelAction.Join, ModelAction.Update, ModelAction.RejectCall]),
        Gen.Int[0, 5],
        Gen.Int[0, 59],
        OneOf(0, 0, 10, 30, 100, 600, 5_000),
        (action, target, variant, wait) => new ModelStep(action, target, variant, wait)
    ).Array[1, 100];

    // Rooms join the first topic with JoinAsync or TrackAsync, and the second with SetDesiredState, as Blazor components do.
    public static readonly string[] Topics = ["awaited", "declared"];
    public static readonly string[] Users = ["ann", "bob", "cat"];

    private static readonly string[] Codes = Enum.GetNames<PresenceErrorCode>();
    private static readonly string[] FinalCodes =
    [
        "InvalidRequest",
        "InvalidMeta",
        "InvalidPayload",
        "TooLarge",
        "ReservedName",
        "AlreadyJoined",
        "Replaced",
    ];

    private readonly ModelServer _server;
    private readonly ModelRoom[] _rooms;
    private readonly Dictionary<int, ModelView> _views = [];
    private readonly ConcurrentQueue<Exception> _internalErrors = [];
    private bool _hasInjectedFinalError;

    public ModelRun(ModelServer server)
    {
        (_server, Client) = (server, server.CreateClient());
        _rooms = [.. Enumerable.Range(0, 6).Select(index => new ModelRoom(Client, Topics[index % Topics.Length]))];
        Client.HandlerFailed += _internalErrors.Enqueue;
    }

    public PresenceHubClient Client { get; }

    public SortedSet<string> Friends { get; } = new(StringComparer.Ordinal);

    public IEnumerable<HubView> Views => _views.Values.Select(view => view.View);

    private bool IsBasicHub => _server is SimulatedServer { IsBasicHub: true };

    private IEnumerable<ModelRoom> EnteredRooms => _rooms.Where(room => room.IsEntered).OrderBy(room => room.EntryOrder);

    public async Task RunAsync(ModelStep[] steps)
    {
        Client.Start();
        foreach (var (number, step) in steps.Index())
        {
            await ApplyAsync(step, number);
            await _server.PassTimeAsync(TimeSpan.FromMilliseconds(step.WaitMilliseconds));
        }

        // Denied friends stay denied for now: the others must be correct in spite of them.
        _server.StopFaults();
        _server.Denied = _server.Denied.Except(Topics);

        // While friends are denied, the client tries four new tokens, about a minute apart. On an old server each needs a reconnect, so
        // wait until those are over.
        if (IsBasicHub && Friends.Overlaps(_server.Denied))
            await _server.PassTimeAsync(TimeSpan.FromMinutes(4));
        await _server.ConvergeAsync(AssertConnected);

        // The client retries a call that failed with one of the FinalCodes only after a change, such as a new token.
        if (_hasInjectedFinalError)
            _rooms[0].Calls.Add(Client.RenewTokenAsync());
        await _server.ConvergeAsync(AssertDesiredState);

        _server.Denied = [];
        await _server.ConvergeAsync(() =>
        {
            AssertDesiredState();
            Assert.Equal(Friends.Count == 0 ? PresenceSubscriptionStatus.Idle : PresenceSubscriptionStatus.Active, Client.Friends.Status);
            Assert.Empty(Client.Friends.Rejected);
        });

        // A counts view learns of a newly allowed topic only when the server checks again.
        await _server.ReauthorizeAsync();
        await CompareWithNewClientAsync();
        Assert.Empty(_internalErrors);
    }

    private static Gen<T> OneOf<T>(params T[] values) => Gen.Int[0, values.Length - 1].Select(index => values[index]);

    private static IEnumerable<string> Describe(PresenceRoom room) =>
        room.Keys.Values.SelectMany(user => user.Metas.Select(meta => $"{user.Key} {meta.Ref}"));

    private Task ApplyAsync(ModelStep step, int number)
    {
        var (room, user, variant) = (_rooms[step.Target], Users[step.Target % Users.Length], step.Variant);
        var topic = room.Room.Topic;
        switch (step.Action)
        {
            case ModelAction.Join:
                room.Enter(OwnKeys[variant % 2], number, variant % 3 == 0 ? Feed.None : Feed.List, isDeclarative: topic == "declared");
                break;
            case ModelAction.Watch:
                room.Enter(key: null, number, Feed.List, isDeclarative: variant % 3 == 0);
                break;
            case ModelAction.Update:
                room.Update(number);
                break;
            case ModelAction.Leave:
                room.Leave();
                break;
            case ModelAction.Listen:
                room.Listen();
                break;
            case ModelAction.Send:
                room.Calls.Add(room.Room.SendAsync("chat", number));
                break;
            case ModelAction.AddFriend:
                Friends.Add(user);
                Client.Friends.Add(user);
                break;
            case ModelAction.RemoveFriend:
                Friends.Remove(user);
                Client.Friends.Remove(user);
                break;
            case ModelAction.ChangeView when _views.TryGetValue(step.Target, out var view):
                view.ChangeQuery(variant);
                break;
            case ModelAction.OpenView or ModelAction.ChangeView:
                _views.GetValueOrDefault(step.Target)?.View.Dispose();
                _views[step.Target] = new ModelView(Client, topic, variant);
                break;
            case ModelAction.CloseView when _views.Remove(step.Target, out var view):
                view.View.Dispose();
                break;
            case ModelAction.RenewToken:
                room.Calls.Add(Client.RenewTokenAsync());
                break;
            case ModelAction.ChangeOtherUser:
                return _server.SetOtherUserAsync(topic, user, device: variant % 2, variant % 3 == 0 ? null : number);
            case ModelAction.DropConnection:
                _server.DropConnection();
                break;
            case ModelAction.Move:
                return _server.AskToMoveAsync(rejectedAttempts: variant % 3);
            case ModelAction.DelayReply:
                _server.DelayNextReply(TimeSpan.FromSeconds(variant % 10 == 0 ? 3600 : variant / 20.0));
                break;
            case ModelAction.RejectCall:
                _server.Errors.Enqueue(Codes[variant % Codes.Length]);
                _hasInjectedFinalError |= FinalCodes.Contains(Codes[variant % Codes.Length]);
                break;
            case ModelAction.BreakTokenProvider:
                var hangs = variant % 5 == 0;
                _server.TokenFaults.Enqueue(
                    hangs ? new TaskCompletionSource<string?>().Task : Task.FromException<string?>(new IOException())
                );
                break;
            case ModelAction.ToggleTopicAccess or ModelAction.ToggleFriendAccess:
                _server.Denied = _server.Denied.SymmetricExcept([step.Action == ModelAction.ToggleTopicAccess ? topic : user]);
                return _server.ReauthorizeAsync();
        }

        return Task.CompletedTask;
    }

    private void AssertConnected() => Assert.Equal(PresenceConnectionStatus.Connected, Client.Status);

    private void AssertDesiredState()
    {
        // The tasks of public calls complete on the thread pool, even on virtual time.
        var calls = _rooms.SelectMany(room => room.Calls).ToList();
        Assert.True(Task.WhenAny(Task.WhenAll(calls)).Wait(Expect.WaitTimeout), "A call has not completed.");
        Assert.All(calls.Select(call => call.Exception?.InnerException), error =>
            Assert.True(error is null or HubException or InvalidOperationException or IOException or TimeoutException, $"{error}")
        );

        AssertConnected();
        Assert.All(EnteredRooms, room => Assert.Equal((PresenceSubscriptionStatus.Active, null), (room.Room.Status, room.Room.Error)));
        Assert.All(_rooms.Except(EnteredRooms), room => Assert.Equal(0, room.Room.Count));
        Assert.Equal(Friends.Except(_server.Denied).Where(_server.IsOnline), Client.Friends.Online.ToList());
        var viewStatus = IsBasicHub ? PresenceSubscriptionStatus.Failed : PresenceSubscriptionStatus.Active;
        Assert.All(_views.Values, view => Assert.Equal(view.IsEmptyQuery ? PresenceSubscriptionStatus.Idle : viewStatus, view.View.Status));
        foreach (var topic in Topics)
        {
            var rooms = EnteredRooms.Where(room => room.Room.Topic == topic).ToList();
            var feed = rooms.Max(room => (Feed?)room.Feed) switch
            {
                null => null,
                Feed.List => "list",

                // A basic hub cannot keep a presence without sending the list.
                _ when _server is SimulatedServer { IsBasicHub: true } basic => basic.Connections[0].UseOf(topic).Feed,
                _ => "none",
            };
            var presence = rooms.Select(room => room.ExpectedPresence).LastOrDefault(presence => presence is not null);
            _server.AssertTopic(topic, new TopicUse(feed, presence, rooms.Exists(room => room.IsListening)));
        }
    }

    /// <summary>A new client joins every topic and sends a message. Both clients must then show the same.</summary>
    private async Task CompareWithNewClientAsync()
    {
        var client = _server.CreateClient();
        var rooms = Topics.ToDictionary(topic => topic, topic => new PresenceRoom(client, topic));
        client.Start();
        client.Friends.Add(Friends);
        foreach (var room in rooms.Values)
            _ = room.JoinAsync("newcomer");
        await _server.ConvergeAsync(() => Assert.All(rooms.Values, room => Assert.Equal(PresenceSubscriptionStatus.Active, room.Status)));

        await _server.ConvergeAsync(() =>
        {
            Assert.Equal(client.Friends.Online, Client.Friends.Online);
            foreach (var room in EnteredRooms)
            {
                var expected = rooms[room.Room.Topic];
                Assert.Equal(room.Feed == Feed.None ? 0 : expected.Count, room.Room.Count);
                Assert.Equal(room.Feed == Feed.List ? Describe(expected) : [], Describe(room.Room));
            }

            if (!IsBasicHub)
                Assert.All(_views.Values, view => view.AssertMatches(rooms));
        });

        foreach (var room in rooms.Values)
            _ = room.SendAsync("last");
        await _server.ConvergeAsync(() =>
            Assert.All(_rooms, room =>
                Assert.Equal(room is { IsEntered: true, IsListening: true } ? 1 : 0, room.Messages.Count(name => name == "last"))
            )
        );
        await client.DisposeAsync();
    }
}
