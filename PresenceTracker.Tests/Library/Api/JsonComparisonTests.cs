using System.Text.Json.Serialization;

namespace PresenceTracker.Tests.Library.Api;

#pragma warning disable CA1051 // Public fields are the subject.

/// <summary>
/// For each kind of contract, a meta has the JSON that System.Text.Json writes for the declared type with <c>IncludeFields</c>, and reads
/// back to the same value.
/// </summary>
public sealed class JsonComparisonTests
{
    private static readonly Dictionary<string, Action<JsonSerializerOptions>> Contracts = new()
    {
        ["record"] = Compare<Box<int>>(new(2)),
        ["listed subtype"] = Compare<Pet, Dog>(new("Rex")),
        ["unlisted subtype"] = Compare<Cat>(new("Tom")),
        ["subtype of a closed record"] = Compare<Shape, Circle>(new(2)),
        ["subtype of a closed record, with an option"] = Compare<Move, Jump>(new(3)),
        ["open generic subtype"] = Compare<Outcome<int>, Success<int>>(new(7)),
        ["union"] = Compare<Holder>(new(new IdOrName("ann"))),
        ["fields"] = Compare<Plain>(new() { HitPoints = 3, NickName = "a" }),
        ["naming policy on a type"] = Compare<SnakeCased>(new() { HitPoints = 3 }),
        ["attributes on fields"] = Compare<Attributed>(
            new()
            {
                HitPoints = 3,
                Renamed = 4,
                Quoted = 5,
                First = 6,
                Day = DayOfWeek.Friday,
            }
        ),
        ["ignore condition on a type"] = Compare<WithoutDefaults>(new() { Level = 1 }),
        ["open generic converter"] = Compare<WithBox>(new() { Box = new(5) }),
        ["extension data in a field"] = Compare<Extended>(new() { Rest = new() { ["mood"] = "good" } }),
        ["read-only fields with a constructor"] = Compare<Weapon>(new(30)),
    };

    public static TheoryData<string, string> Cases
    {
        get
        {
            TheoryData<string, string> cases = [];
            foreach (var contract in Contracts.Keys)
            {
                foreach (var options in (string[])["web", "snake case", "strict"])
                    cases.Add(contract, options);
            }

            return cases;
        }
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public void A_meta_is_written_and_read_as_by_System_Text_Json(string contract, string options) =>
        Contracts[contract]
            (
                new(options == "strict" ? JsonSerializerDefaults.Strict : JsonSerializerDefaults.Web)
                {
                    PropertyNamingPolicy = options == "snake case" ? JsonNamingPolicy.SnakeCaseLower : JsonNamingPolicy.CamelCase,
                    InferClosedTypePolymorphism = contract.EndsWith("with an option", StringComparison.Ordinal),
                }
            );

    private static Action<JsonSerializerOptions> Compare<T>(T value) => Compare<T, T>(value);

    private static Action<JsonSerializerOptions> Compare<TDeclared, TPassed>(TPassed value)
        where TPassed : TDeclared =>
        options =>
        {
            var reference = new JsonSerializerOptions(options) { IncludeFields = true };
            var expected = JsonSerializer.Serialize<TDeclared>(value, reference);

            var meta = Metas.From(value, options);

            Assert.Equal(expected, $"{meta}");
            Assert.Equal(expected, JsonSerializer.Serialize(meta.As<TDeclared>(options), reference));
            Assert.Equal(expected, JsonSerializer.Serialize<TDeclared>(meta.As<TPassed>(options)!, reference));
        };

    [JsonDerivedType(typeof(Dog), "dog")]
    internal record Pet;

    internal sealed record Dog(string Name) : Pet;

    internal sealed record Cat(string Name) : Pet;

    [JsonDerivedType(typeof(Success<>), "success")]
    internal record Outcome<T>;

    internal sealed record Success<T>(T Value) : Outcome<T>;

    [JsonPolymorphic(InferClosedTypePolymorphism = true)]
    internal closed record Shape;

    internal sealed record Circle(int Radius) : Shape;

    internal closed record Move;

    internal sealed record Jump(int Height) : Move;

    internal union IdOrName(bool, string);

    internal sealed record Holder(IdOrName Who);

    internal struct Plain
    {
        public int HitPoints;
        public string NickName;
    }

    [JsonNamingPolicy(JsonKnownNamingPolicy.SnakeCaseLower)]
    internal struct SnakeCased
    {
        public int HitPoints;
    }

    internal struct Attributed
    {
        [JsonNamingPolicy(JsonKnownNamingPolicy.KebabCaseLower)]
        public int HitPoints;

        [JsonPropertyName("Renamed")]
        public int Renamed;

        [JsonNumberHandling(JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString)]
        public int Quoted;

        [JsonPropertyOrder(-1)]
        public int First;

        [JsonConverter(typeof(JsonStringEnumConverter))]
        public DayOfWeek? Day;
    }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal record struct WithoutDefaults()
    {
        public int Level = 0;
        public int Score = 0;
        public string? Title = null;

        [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
        public int Lives = 0;
    }

    internal struct WithBox
    {
        [JsonConverter(typeof(BoxConverter<>))]
        public Box<int> Box;
    }

    internal struct Extended
    {
        [JsonExtensionData]
        public JsonObject Rest;
    }

    internal sealed class Weapon(int roundsLeft)
    {
        public readonly int RoundsLeft = roundsLeft;
    }

    internal sealed record Box<T>(T Content);

    internal sealed class BoxConverter<T> : JsonConverter<Box<T>>
    {
        public override Box<T> Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            new(JsonSerializer.Deserialize<T>(ref reader, options)!);

        public override void Write(Utf8JsonWriter writer, Box<T> value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value.Content, options);
    }
}
