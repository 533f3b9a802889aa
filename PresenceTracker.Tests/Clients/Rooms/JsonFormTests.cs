using System.Numerics;
using System.Text.Json.Serialization.Metadata;
using System.Threading.Channels;
using PresenceTracker.SignalR.Client;
using PresenceTracker.Tests.Library.Messages;

namespace PresenceTracker.Tests.Clients.Rooms;

/// <summary>A value has the same JSON as a meta and as a payload, from the node and from the client, and both can read it.</summary>
public sealed class JsonFormTests : WebServerTest
{
    private const string Position = """{"x":1,"y":0.1,"z":-3}""";

    private static readonly Vector3 Place = new(1, 0.1f, -3);

    private Tracker _tracker = null!;
    private PresenceHubClient _client = null!;
    private int _topicCount;

    public static TheoryData<string, bool> Setups =>
        new()
        {
            { "none", false },
            { "none", true },
            { "used", false },
            { "ASP.NET Core", true },
            { "generated", false },
            { "strict", false },
        };

    [Theory]
    [MemberData(nameof(Setups))]
    public async Task Fields_are_written_with_any_options(string options, bool usesMessagePack)
    {
        await StartAsync(options, usesMessagePack);

        await AssertFormAsync(Place, Position, (Vector3 read) => read == Place);
        await AssertFormAsync((3, "ann"), """{"item1":3,"item2":"ann"}""", ((int, string) read) => read == (3, "ann"));
        await AssertFormAsync(new { At = (object)Place }, $$"""{"at":{{Position}}}""", (Dictionary<string, Vector3> read) =>
            read["at"] == Place
        );
    }

    [Theory]
    [MemberData(nameof(Setups))]
    public async Task Read_only_members_and_64_bit_IDs_round_trip(string options, bool usesMessagePack)
    {
        await StartAsync(options, usesMessagePack);

        await AssertFormAsync(new AccountId(ulong.MaxValue), """{"value":18446744073709551615}""", (AccountId id) =>
            id.Value == ulong.MaxValue
        );
        await AssertFormAsync(new GridCell(2, 3), """{"row":2,"column":3}""", (GridCell cell) => cell is { Row: 2, Column: 3 });
        await AssertFormAsync(new HitPoints { left = 4 }, """{"left":4}""", (HitPoints points) => points.Left == 4);
        await AssertFormAsync(new Weapon(5), """{"ammo":5}""", (Weapon weapon) => weapon.Ammo == 5);
    }

    [Theory]
    [MemberData(nameof(Setups))]
    public async Task A_derived_type_is_read_as_its_base_and_as_itself(string options, bool usesMessagePack)
    {
        await StartAsync(options, usesMessagePack);
        var state = new InMatch("dust");

        await AssertFormAsync(state, """{"$type":"match","map":"dust"}""", (PlayerState read) => read == state);
        await AssertFormAsync(state, """{"$type":"match","map":"dust"}""", (InMatch read) => read == state);
        await AssertFormAsync(new Shot(9), """{"$type":1,"damage":9}""", (IGameEvent read) => read is Shot(9));
        Assert.Equal(state, _tracker.CreateMeta(new { map = "none" }).With(state).As<PlayerState>());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_client_updates_with_the_meta_that_it_has_read_from_the_list(bool usesMessagePack)
    {
        await StartAsync("none", usesMessagePack);
        var room = new PresenceRoom(_client, Room);
        await room.JoinAsync("ann", new { level = 0 }).InTime();

        // The second round also has phx_ref_prev.
        foreach (var level in new[] { 1, 2 })
        {
            var own = room.Keys["ann"].Metas[0].As<Dictionary<string, object>>();
            own["level"] = level;
            await room.UpdateAsync(own).InTime();
            await Expect.UntilAsync(() => room.Keys["ann"].Metas[0].Json.GetProperty("level").GetInt32() == level, "the update");
        }

        Assert.Equal("""{"level":2}""", $"{_tracker.GetByKey(Room, "ann")[0].Meta}");
    }

    [Fact]
    public void The_options_of_a_single_call_include_fields()
    {
        var meta = Metas.From(Place, JsonSerializerOptions.Web);

        Assert.Equal((Position, Place), ($"{meta}", meta.As<Vector3>(JsonSerializerOptions.Web)));
    }

    [Fact]
    public void A_type_without_a_discriminator_is_written_as_it_is_declared()
    {
        Assert.Equal("""{"seat":1}""", $"{Metas.From(new UnlistedState(1))}");
        Assert.Equal("""{"name":"ann"}""", $"{Metas.From<Profile>(new Account("ann", "secret"))}");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_field_that_a_modifier_removes_stays_out(bool isWrapped)
    {
        var resolver = isWrapped
            ? new DefaultJsonTypeInfoResolver().WithAddedModifier(RemoveSecret)
            : new DefaultJsonTypeInfoResolver { Modifiers = { RemoveSecret } };

        Assert.Equal("""{"Item1":1}""", $"{Metas.From((1, "secret"), new() { IncludeFields = true, TypeInfoResolver = resolver })}");

        static void RemoveSecret(JsonTypeInfo type)
        {
            if (type.Type == typeof((int, string)))
                type.Properties.RemoveAt(1);
        }
    }

    [Fact]
    public void A_custom_resolver_keeps_its_choice_of_members()
    {
        var json = new JsonSerializerOptions { TypeInfoResolver = new DefaultJsonTypeInfoResolver().WithAddedModifier(_ => { }) };

        Assert.Equal("""{"IsIdentity":true}""", $"{Metas.From(Quaternion.Identity, json)}");
    }

    private async Task StartAsync(string options, bool usesMessagePack)
    {
        var json = options switch
        {
            "used" => new JsonSerializerOptions(JsonSerializerDefaults.Web),
            "ASP.NET Core" => new Microsoft.AspNetCore.Http.Json.JsonOptions().SerializerOptions,
            "generated" => GameTypes.Default.Options,
            "strict" => new JsonSerializerOptions(JsonSerializerDefaults.Strict) { PropertyNamingPolicy = JsonNamingPolicy.CamelCase },
            _ => null,
        };
        _ = JsonSerializer.Serialize(Place, json);
        var app = await HubApp.StartInMemoryAsync(add: services =>
            services.Configure<PresenceTrackerOptions>(node => node.JsonSerializerOptions = json).AddSignalR().AddMessagePackProtocol()
        );
        _tracker = DisposeAfterTest(app).Tracker;
        var builder = InMemoryServers.ConnectionBuilder().WithUrl(app.Hub);
        if (usesMessagePack)
            builder.AddMessagePackProtocol();
        _client = DisposeAfterTest(new PresenceHubClient(builder.Build(), new() { JsonSerializerOptions = json }));
        _client.Start();
    }

    private async Task AssertFormAsync<TWritten, TRead>(TWritten value, string json, Func<TRead, bool> isEqual)
    {
        var room = new PresenceRoom(_client, $"room:{++_topicCount}");
        var received = Channel.CreateUnbounded<RoomMessage>();
        room.MessageReceived += message => received.Writer.TryWrite(message);
        await using var subscription = await _tracker.SubscribeMessagesAsync(room.Topic);

        await _tracker.TrackAsync(room.Topic, "node", Owner.Connection("c1"), value);
        await room.JoinAsync("client", value).InTime();
        await _tracker.PublishAsync(room.Topic, "node", value);
        await room.SendAsync("client", value).InTime();

        var metas = _tracker.List(room.Topic).Select(presence => presence.Meta).ToList();
        var messages = await subscription.TakeAsync(2);
        Assert.Equal([json, json], metas.Select(meta => $"{meta}"));
        Assert.Equal([json, json], messages.Select(message => Encoding.UTF8.GetString(message.Payload.Span)));
        await Expect.UntilAsync(() => room.Count == 2 && received.Reader.Count == 2, "the client's list and messages");
        TRead?[] read =
        [
            .. metas.Select(meta => meta.As<TRead>()),
            .. messages.Select(message => message.As<TRead>()),
            .. room.Keys.Values.Select(user => user.Metas[0].As<TRead>()),
            .. await received.Reader.ReadAllAsync().Take(2).Select(message => message.As<TRead>()).ToListAsync(),
        ];
        Assert.All(read, one => Assert.True(isEqual(one!)));
        await room.LeaveAsync().InTime();
    }

    private record Profile(string Name);

    private sealed record Account(string Name, string Password) : Profile(Name);
}
