namespace PresenceTracker.Tests.SignalR.Access;

public enum AccessState
{
    Anonymous,
    Allowed,
    Forbidden,
    BannedFromTopic,
    BannedFromAll,
    Disconnected,
    TokenExpired,
    RightWithdrawn,
    SignedOut,
}

/// <summary>
/// Every row of <see cref="AccessTable"/> in every state. Clients are on one node, and everything else happens on the other.
/// </summary>
public abstract class AccessTableTests(AccessCluster cluster, ITestOutputHelper output)
{
    // Shorter than the time after which a long-polling session is dropped. The scheme still accepts the token afterwards.
    private static readonly TimeSpan TokenLifetime = TimeSpan.FromSeconds(2);

    private readonly ConcurrentBag<TimeSpan> _delays = [];

    public static TheoryData<AccessState> States => [.. Enum.GetValues<AccessState>()];

    private Tracker Moderator => cluster.Moderator.Tracker;

    [Theory]
    [MemberData(nameof(States))]
    public async Task Every_endpoint_enforces_the_current_access_rights(AccessState state)
    {
        var cells = cluster.Rows.Select((row, index) => new Cell(row, state, cluster, $"{state}-{index:00}")).ToList();
        try
        {
            await EachAsync(cells, SubscribeAsync);
            if (state == AccessState.TokenExpired)
                cluster.Time.Advance(TokenLifetime);
            if (state is not (AccessState.Anonymous or AccessState.Forbidden))
                await EachAsync(cells, ChangeAndCheckAsync);
        }
        finally
        {
            await Task.WhenAll(cells.SelectMany(cell => cell.Probes).Select(probe => probe.DisposeAsync().AsTask()));
        }

        output.WriteLine(
            $"[figure] {state}: {cells.Count} rows; the slowest ended after {_delays.DefaultIfEmpty().Max().TotalMilliseconds:0} ms"
        );
    }

    [Fact]
    public async Task No_user_can_call_an_operator_route()
    {
        cluster.Members.Add("member");
        foreach (var route in cluster.OperatorRoutes)
        {
            foreach (var user in (string?[])[null, "member"])
            {
                await using var probe = new HttpProbe(route);
                await probe.OpenAsync(new Visitor(cluster, "room:operators", user));
                Assert.Equal((route, "Unauthenticated"), (route, probe.Code));
            }
        }
    }

    private static async Task EachAsync(List<Cell> cells, Func<Cell, Task> step)
    {
        var failures = await Task.WhenAll(
            cells.Select(async cell =>
                await Record.ExceptionAsync(() => step(cell)) is { } failure
                    ? $"{cell.Row.Route} {cell.Row.Kind}: "
                        + $"{failure.Message}\n{string.Join("---\n", cell.Probes.Select(probe => probe.Received))}"
                    : null
            )
        );
        Assert.True(failures.All(failure => failure is null), string.Join("\n\n", failures.OfType<string>()));
    }

    private static void AssertCode(string? expected, Probe probe, Cell cell, bool hasEnded = false)
    {
        // A banned key that is present is kicked too, and a ban from all topics kicks every connection.
        if (hasEnded && expected == "Banned" && probe.Code == "Disconnected")
            return;

        var mayLackCode = expected is not null && (hasEnded ? cell.Row.MayEndWithoutCode(expected) : cell.Row.RefusesWithoutCode);
        if (mayLackCode && probe.Code == Probe.NoCode)
            return;

        Assert.True(expected == probe.Code, $"Expected {expected ?? "no refusal"}, but {cell.Visitor.User} got {probe.Code ?? "none"}.");
    }

    private async Task SubscribeAsync(Cell cell)
    {
        var (row, visitor) = (cell.Row, cell.Visitor);
        await Moderator.TrackAsync(visitor.Topic, visitor.MarkerKey(0), Owner.Connection("marks"));
        await Expect.UntilAsync(() => cluster.Edge.Tracker.IsOnline(visitor.MarkerKey(0)), "the topic to be known");
        if (cell.State is AccessState.Anonymous or AccessState.Forbidden)
        {
            var refused = await cell.OpenAsync(visitor);
            AssertCode(visitor.User is null ? "Unauthenticated" : "Forbidden", refused, cell);
            Assert.DoesNotContain(visitor.MarkerKey(0), refused.Received, StringComparison.Ordinal);
            Assert.False(cluster.Edge.Tracker.List(visitor.Topic).Contains(visitor.Key));
            return;
        }

        // A socket join waits only 1 s for the other node to learn of its subscription, and a message published earlier is lost.
        await using var messages = await cluster.Edge.Tracker.SubscribeMessagesAsync(visitor.Topic).InTime();

        // A second member, the witness, keeps its rights. When it receives a change, the server has delivered that change.
        foreach (var member in (Visitor[])[visitor, visitor with { User = visitor.User + "-witness", Expiry = null }])
        {
            cluster.Members.Add(member.User!);
            AssertCode(null, await cell.OpenAsync(member), cell);
        }

        if (row.Joins)
            await Expect.UntilAsync(() => Moderator.IsOnline(visitor.Key), "the moderator to see the user");
        if (!row.IsRequest)
            await StepAsync(cell, 1, cell.Probes);
    }

    private async Task ChangeAndCheckAsync(Cell cell)
    {
        var (row, visitor, client, witness) = (cell.Row, cell.Visitor, cell.Probes[0], cell.Probes[1]);
        var began = Stopwatch.GetTimestamp();
        var (ended, again) = await ChangeAsync(cell, client);
        if (!row.IsRequest && ended is null)
        {
            await StepAsync(cell, 2, [client, witness]);
            AssertCode(null, client, cell);
        }
        else if (!row.IsRequest)
        {
            await client.UntilAsync(() => client.Code is not null);
            _delays.Add(Stopwatch.GetElapsedTime(began));
            AssertCode(ended, client, cell, hasEnded: true);
            await client.TrySendAsync(visitor, "too late");
            await StepAsync(cell, 2, [witness]);
            Assert.DoesNotContain(cell.TextExpectedAtStep(2), client.Received, StringComparison.Ordinal);
            Assert.DoesNotContain("too late", witness.Received, StringComparison.Ordinal);
            AssertCode(null, witness, cell);

            // A user whose token has expired stays listed for the leave grace, so that a reconnect causes no leave.
            var stays = row.Joins && cell.State == AccessState.TokenExpired;
            if (stays)
                Assert.True(Moderator.IsOnline(visitor.Key));
            else
                await Expect.UntilAsync(() => !Moderator.IsOnline(visitor.Key), "the user to leave");
        }

        AssertCode(again, await cell.OpenAsync(visitor), cell);
    }

    /// <summary>Applies the cell's access change.</summary>
    /// <returns>The expected error codes of the open subscription and of a new one; null if it is allowed.</returns>
    private async Task<(string? Ended, string? Again)> ChangeAsync(Cell cell, Probe client)
    {
        var (user, topic) = (cell.Visitor.User!, cell.Visitor.Topic);

        // Awaited before the user connects again, or the kick could hit the new connection.
        var kicked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster.Edge.Tracker.UserRemoved += (removed, _) =>
        {
            if (removed == user)
                kicked.TrySetResult();
        };
        switch (cell.State)
        {
            case AccessState.BannedFromTopic or AccessState.BannedFromAll:
                var isGlobal = cell.State == AccessState.BannedFromAll;
                await Moderator.BanAsync(user, TimeSpan.FromHours(1), "spam", isGlobal ? null : topic);
                await Expect.UntilAsync(() => cluster.Edge.Tracker.FindBan(topic, user) is not null, "the ban to be known");
                if (isGlobal)
                    await kicked.Task.InTime();
                return isGlobal || cell.Row.IsTopicScoped ? ("Banned", "Banned") : default;
            case AccessState.Disconnected:
                await Moderator.DisconnectAsync(user, "spam");
                await kicked.Task.InTime();
                return ("Disconnected", null);
            case AccessState.TokenExpired:
                if (cell.Row.Route == AccessRow.Blazor)
                    await client.TrySignOutAsync(cell.Visitor);
                return ("TokenExpired", "TokenExpired");
            case AccessState.RightWithdrawn or AccessState.SignedOut when cluster.RightsAreInTokens:
                var code = cell.State == AccessState.SignedOut ? "Unauthenticated" : "Forbidden";
                if (cell.State == AccessState.SignedOut)
                    cluster.Members.SignOut(user);
                else
                    cluster.Members.Remove(user);
                if (await client.TryRenewTokenAsync(cell.Visitor))
                    return (code, code);

                // The backend disconnects the user, so that the client has to ask it for a new token.
                await Moderator.DisconnectAsync(user, "new rights");
                await kicked.Task.InTime();
                return ("Disconnected", code);
            case AccessState.RightWithdrawn:
                cluster.Members.Remove(user);
                await Moderator.ReauthorizeAsync(user);
                return ("Forbidden", "Forbidden");
            case AccessState.SignedOut:
                var isNoticed = await client.TrySignOutAsync(cell.Visitor);
                cluster.Members.SignOut(user);
                if (!isNoticed)
                    await Moderator.ReauthorizeAsync(user);
                return ("Unauthenticated", "Unauthenticated");
            default:
                var result = await Moderator.ReauthorizeAsync(user);
                Assert.Equal((0, 0), (result.Count, result.Unanswered.Count));
                return default;
        }
    }

    /// <summary>Causes a presence change and a message, and waits until these probes have received one of them.</summary>
    private async Task StepAsync(Cell cell, int step, IEnumerable<Probe> probes)
    {
        await Moderator.TrackAsync(cell.Visitor.Topic, cell.Visitor.MarkerKey(step), Owner.Connection("marks"));
        await Moderator.PublishAsync(cell.Visitor.Topic, "said", cell.Visitor.MarkerKey(step));
        await Task.WhenAll(probes.Select(probe => probe.UntilAsync(cell.TextExpectedAtStep(step))));
    }

    /// <summary>One row in one state, with a user and a topic of its own.</summary>
    private sealed class Cell(AccessRow row, AccessState state, AccessCluster cluster, string name)
    {
        public AccessRow Row => row;

        public AccessState State => state;

        public Visitor Visitor { get; } =
            new(
                cluster,
                row.TopicPrefix + name,
                state == AccessState.Anonymous ? null : name,
                state == AccessState.TokenExpired ? cluster.Time.GetUtcNow() + TokenLifetime : null
            );

        public List<Probe> Probes { get; } = [];

        public string TextExpectedAtStep(int step) => row.HubMethods is ["WatchCount"] ? $"\"keys\":{step + 1}" : Visitor.MarkerKey(step);

        public async Task<Probe> OpenAsync(Visitor visitor)
        {
            if (row.NeedsPresence && cluster.Members.Has(visitor.Key))
            {
                await cluster.Edge.Tracker.TrackOrUpdateAsync(visitor.Topic, visitor.Key, Owner.Connection(visitor.Key), Meta.Empty);
            }

            Probes.Add(row.NewProbe());
            await Probes[^1].OpenAsync(visitor);
            return Probes[^1];
        }
    }
}
