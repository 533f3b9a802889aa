using PresenceTracker.Gateway;
using PresenceTracker.Messages;
using PresenceTracker.SignalR.Client;
using PresenceTracker.Tests.Blazor;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>Any value compiles as a meta or a payload, so the error must say what to pass instead.</summary>
public sealed class MistakenArgumentTests : WebServerTest
{
    private const string Await = "Add await";
    private const string NameTheToken = "cancellationToken: token";

    private static readonly Task<string> Name = Task.FromResult("ann");
    private static readonly Owner Connection = Owner.Connection("c1");

    private static readonly Dictionary<string, (object Value, string Advice)> Mistakes = new()
    {
        ["token"] = (CancellationToken.None, NameTheToken),
        ["task"] = (Name, Await),
        ["task without a result"] = (Task.CompletedTask, Await),
        ["value task"] = (new ValueTask<int>(1), Await),
        ["configured task"] = (Name.ConfigureAwait(false), Await),
        ["member"] = (new { user = new { name = Name } }, Await),
        ["elements"] = (new { names = Enumerable.Range(0, 2).Select(_ => Name) }, Await),
        ["array"] = (new[] { Name }, Await),
        ["values"] = (new { names = new Dictionary<string, Task<string>> { ["ann"] = Name } }, Await),
        ["dictionary"] = (new Dictionary<string, object?> { ["name"] = Name }, Await),
    };

    public static TheoryData<string> MistakeNames => [.. Mistakes.Keys];

    [Theory]
    [MemberData(nameof(MistakeNames))]
    public async Task Every_call_of_the_server_rejects_a_task_or_a_token(string mistake)
    {
        var (value, advice) = Mistakes[mistake];
        var app = DisposeAfterTest(await HubApp.StartInMemoryAsync(add: services => services.AddServerSideBlazor().AddPresence()));
        var page = DisposeAfterTest(new BlazorPage(app.Services, "ann"));
        await page.ConnectAsync();
        var tracker = app.Tracker;
        ITypedWrite fromActor = new TrackerMessage.Track<object>(Room, "ann", value);

        Exception[] errors =
        [
            await Assert.ThrowsAsync<InvalidMetaException>(() => tracker.TrackAsync(Room, "ann", Connection, value)),
            await Assert.ThrowsAsync<InvalidMetaException>(() => tracker.TrackOrUpdateAsync(Room, "ann", Connection, value)),
            await Assert.ThrowsAsync<InvalidMetaException>(() => tracker.TrackInvisibleAsync(Room, "ann", Connection, value)),
            await Assert.ThrowsAsync<InvalidMetaException>(() => tracker.UpdateAsync(Room, "ann", Connection, value)),
            await Assert.ThrowsAsync<InvalidMetaException>(() => fromActor.WriteAsync(tracker, Connection)),
            await Assert.ThrowsAsync<InvalidMetaException>(() => page.Presence.JoinAsync(Room, "ann", value)),
            Assert.Throws<InvalidMetaException>(() => Metas.From(value, JsonSerializerOptions.Web)),
            Assert.Throws<InvalidMetaException>(() => Meta.Empty.With(value)),
            await Assert.ThrowsAsync<InvalidPayloadException>(() => tracker.PublishAsync(Room, "said", value)),
            Assert.Throws<InvalidPayloadException>(() => new TopicMessage(Room, "said", "1"u8.ToArray(), null).WithPayload(value)),
        ];

        Assert.All(errors, error => Assert.Contains(advice, error.Message, StringComparison.Ordinal));
        Assert.Empty(tracker.List(Room));
    }

    [Theory]
    [MemberData(nameof(MistakeNames))]
    public async Task Every_call_of_the_client_rejects_a_task_or_a_token(string mistake)
    {
        var (value, advice) = Mistakes[mistake];
        var (app, room) = await ConnectAsync();

        await AssertRejectedAsync(() => room.JoinAsync("ann", value), PresenceErrorCodes.InvalidMeta, advice);
        await AssertRejectedAsync(() => room.TrackAsync("ann", value), PresenceErrorCodes.InvalidMeta, advice);
        await room.JoinAsync("ann").InTime();
        await AssertRejectedAsync(() => room.UpdateAsync(value), PresenceErrorCodes.InvalidMeta, advice);
        await AssertRejectedAsync(() => room.SendAsync("said", value), PresenceErrorCodes.InvalidRequest, advice);

        Assert.Equal("{}", $"{Assert.Single(app.Tracker.List(Room)).Meta}");
    }

    [Fact]
    public async Task A_task_that_is_still_running_fails_the_call_without_blocking_it()
    {
        var tracker = DisposeAfterTest(await HubApp.StartInMemoryAsync()).Tracker;
        var running = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);

        var tracked = Task.Run(() => tracker.TrackAsync(Room, "ann", Connection, running.Task));

        Assert.Equal(
            "Invalid meta: it is or contains a task. Add await, and pass the task's result.",
            (await Assert.ThrowsAsync<InvalidMetaException>(() => tracked.InTime())).Message
        );
    }

    [Fact]
    public void Results_of_tasks_and_the_declared_members_of_a_class_are_serialized()
    {
        Assert.Equal("""{"names":["ann"]}""", $"{Metas.From(new { names = new[] { Name }.Select(name => name.Result) })}");
        Assert.Contains("\"isCompleted\":true", $"{Metas.From(new Level(Task.CompletedTask))}", StringComparison.Ordinal);
    }

    [Fact]
    public void A_collection_is_judged_by_its_elements_and_not_by_its_type_arguments()
    {
        var jobs = new Dictionary<string, Task> { ["import"] = Name };

        Assert.Equal("""{"running":["import"]}""", $"{Metas.From(new { running = jobs.Keys })}");
        Assert.Equal("""{"tree":[[]]}""", $"{Metas.From(new { tree = new Tree<int> { new Tree<int>() } })}");
    }

    [Fact]
    public async Task The_error_for_a_meta_that_is_no_object_ends_with_what_to_pass_instead()
    {
        var (app, room) = await ConnectAsync();
        (object Meta, string End)[] cases =
        [
            ("away", """such as new { status = "away" }."""),
            (7, """such as new { status = "away" }."""),
            (new List<int> { 1 }, "such as new { items = list }."),
            ("""{"status":"away"}""", "call Metas.Parse(text)."),
            (TimeSpan.FromSeconds(10), "as in leaveGrace: time."),
        ];

        foreach (var (meta, end) in cases)
        {
            var error = await Assert.ThrowsAsync<InvalidMetaException>(() => app.Tracker.TrackAsync(Room, "ann", Connection, meta));
            Assert.EndsWith(end, error.Message, StringComparison.Ordinal);
            Assert.DoesNotContain("(option:", error.Message, StringComparison.Ordinal);
            await AssertRejectedAsync(() => room.JoinAsync("ann", meta), PresenceErrorCodes.InvalidMeta, """{"status":"away"}.""");
        }
    }

    [Fact]
    public async Task A_call_after_disposal_fails_with_a_sentence_and_keeps_its_reason()
    {
        var node = PresenceNode.StartInMemory(new PresenceTrackerOptions { Hocon = "akka.loglevel = OFF" });
        await node.DisposeAsync();

        var error = await Assert.ThrowsAsync<TrackerStoppedException>(() => node.Tracker.TrackAsync(Room, "ann", Connection));

        Assert.Equal("The node was disposed or is shutting down, so the presence tracker has stopped.", error.Message);
        Assert.Equal("it was asked to", error.Reason);
    }

    private static async Task AssertRejectedAsync(Func<Task> call, string code, string advice)
    {
        var error = await Assert.ThrowsAsync<HubException>(() => call().InTime());
        Assert.Equal(code, error.GetErrorCode());
        Assert.Contains(advice, error.Message, StringComparison.Ordinal);
    }

    private async Task<(HubApp App, PresenceRoom Room)> ConnectAsync()
    {
        var app = DisposeAfterTest(await HubApp.StartAsync());
        var client = DisposeAfterTest(new PresenceHubClient($"{app.Hub}"));
        await client.StartAsync().InTime();
        return (app, new PresenceRoom(client, Room));
    }

    private sealed record Level(Task Loaded);

    private sealed class Tree<T> : List<Tree<T>>;
}
