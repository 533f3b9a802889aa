using System.Numerics;
using System.Text.Json.Serialization;
using PresenceTracker.Tests.Library.Messages;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>Metas and payloads whose types keep their data in public fields, as is common in games.</summary>
[Collection(SingleNodeCollection.Name)]
public sealed class FieldTypesTests(SingleNode node)
{
    private static readonly Player Ann = new() { Level = 3, Place = new Vector3(1, 2.5f, -3) };

    private readonly Tracker _tracker = node.Tracker;
    private readonly string _topic = node.NewTopic();
    private readonly Owner _owner = Owner.Connection("c1");

    [Fact]
    public async Task Public_fields_round_trip_in_a_meta()
    {
        await _tracker.TrackAsync(_topic, "ann", _owner, Ann);
        await _tracker.TrackAsync(_topic, "pair", _owner, (Level: 3, Name: "ben"));

        Assert.Equal("""{"level":3,"place":{"x":1,"y":2.5,"z":-3}}""", Assert.Single(_tracker.GetByKey(_topic, "ann")).Meta.ToString());
        Assert.Equal(Ann, Assert.Single(_tracker.GetByKey<Player>(_topic, "ann")).Meta);
        Assert.Equal(Ann, Assert.Single(_tracker.GetByKey(_topic, "ann")).Meta.As<Player>());
        Assert.Equal(Ann, _tracker.List<Player>(_topic).First().Meta);
        Assert.Equal((3, "ben"), Assert.Single(_tracker.GetByKey<(int, string)>(_topic, "pair")).Meta);
    }

    [Fact]
    public async Task Public_fields_round_trip_in_a_message()
    {
        await using var reader = await _tracker.SubscribeMessagesAsync(_topic);

        await _tracker.PublishAsync(_topic, "moved", Ann);

        Assert.Equal(Ann, Assert.Single(await reader.TakeAsync(1)).As<Player>());
    }

    [Fact]
    public async Task Name_and_ignore_attributes_apply_to_fields()
    {
        await _tracker.TrackAsync(_topic, "ann", _owner, new Fighter { Health = 3, Sprite = new object() });
        await _tracker.TrackAsync(
            _topic,
            "ben",
            _owner,
            new Fighter
            {
                Health = 2,
                Team = "red",
                Wins = 0,
            }
        );

        Assert.Equal("""{"hp":3}""", Assert.Single(_tracker.GetByKey(_topic, "ann")).Meta.ToString());
        Assert.Equal("""{"hp":2,"team":"red","wins":0}""", Assert.Single(_tracker.GetByKey(_topic, "ben")).Meta.ToString());
        Assert.Equal("red", Assert.Single(_tracker.GetByKey<Fighter>(_topic, "ben")).Meta.Team);
    }

    [Fact]
    public async Task The_fields_of_a_struct_are_serialized_together_with_its_read_only_properties()
    {
        var hero = new Hero
        {
            Name = "ann",
            hp = 2,
            Place = new Vector { x = 3, y = 4 },
            Fallen = () => { },
        };

        await _tracker.TrackAsync(_topic, "ann", _owner, hero);

        Assert.Equal(
            """{"isDead":false,"level":7,"name":"ann","hp":2,"place":{"length":5,"x":3,"y":4}}""",
            Assert.Single(_tracker.GetByKey(_topic, "ann")).Meta.ToString()
        );
        var read = Assert.Single(_tracker.GetByKey<Hero>(_topic, "ann")).Meta;
        Assert.Equal(("ann", 2, hero.Place, 7), (read.Name, read.hp, read.Place, read.Level));
    }

    [Fact]
    public async Task Fields_are_not_serialized_if_the_type_has_a_settable_property()
    {
        var account = new Account { Name = "ann", token = "secret" };
        account.friend = account;

        await _tracker.TrackAsync(_topic, "ann", _owner, account);

        Assert.Equal("""{"name":"ann"}""", Assert.Single(_tracker.GetByKey(_topic, "ann")).Meta.ToString());
    }

    [Fact]
    public async Task Converter_and_required_attributes_apply_to_fields()
    {
        await _tracker.TrackAsync(
            _topic,
            "ann",
            _owner,
            new Soldier
            {
                team = Team.Red,
                foe = Team.Blue,
                id = 7,
            }
        );
        await _tracker.TrackAsync(_topic, "ben", _owner, new { team = "Red" });

        Assert.Equal("""{"team":"Red","foe":"Blue","id":"7"}""", Assert.Single(_tracker.GetByKey(_topic, "ann")).Meta.ToString());
        var read = Assert.Single(_tracker.GetByKey<Soldier>(_topic, "ann")).Meta;
        Assert.Equal((Team.Red, Team.Blue, 7), (read.team, read.foe, read.id));
        Assert.Throws<JsonException>(() => Assert.Single(_tracker.GetByKey(_topic, "ben")).Meta.As<Soldier>());
    }

    [Fact]
    public async Task A_field_is_serialized_if_the_property_of_the_same_name_is_ignored()
    {
        await _tracker.TrackAsync(_topic, "ann", _owner, new Ghost { hp = 2 });

        Assert.Equal("""{"hp":2}""", Assert.Single(_tracker.GetByKey(_topic, "ann")).Meta.ToString());
    }

#pragma warning disable CA1051, IDE1006, SA1300, SA1307 // Named as in games.
    private struct Hero()
    {
        public string Name = "";
        public int hp;
        public int level = 7;
        public Vector Place;
        public Action? Fallen;
        public Type Kind = typeof(Hero);
        public IntPtr Handle = 1;

        public readonly bool IsDead => hp <= 0;

        public readonly int Level => level;
    }

    private sealed class Ghost
    {
        public int hp;

        [JsonIgnore]
        public int Hp => hp;
    }

    private sealed class Account
    {
        public string token = "";
        public Account? friend;

        public string Name { get; init; } = "";
    }

    private sealed class Soldier
    {
        [JsonConverter(typeof(JsonStringEnumConverter))]
        public Team team;

        [JsonConverter(typeof(JsonStringEnumConverter))]
        public Team? foe;

        [JsonRequired]
        [JsonNumberHandling(JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString)]
        public long id;
    }

    private struct Vector
    {
        public float x;
        public float y;

        public readonly float Length => MathF.Sqrt((x * x) + (y * y));

        public readonly Vector Normalized => new() { x = x / Length, y = y / Length };
    }
#pragma warning restore CA1051, IDE1006, SA1300, SA1307

    private enum Team
    {
        Red,
        Blue,
    }

    private sealed class Fighter
    {
        [JsonPropertyName("hp")]
        public int Health;

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public string? Team;

        [JsonIgnore]
        public object? Sprite;

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWriting)]
        public string Token = "secret";

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public int? Wins;
    }

    private struct Player
    {
        public int Level;
        public Vector3 Place;
    }
}
