using System.Numerics;
using Newtonsoft.Json.Linq;
using PresenceTracker.SignalR.Client;
using PresenceTracker.Tests.Library.Messages;
using static PresenceTracker.Tests.Contract.OrdinaryTypes;

namespace PresenceTracker.Tests.Contract;

/// <summary>A new member in the approved file reaches every client of a released program, and a missing one breaks them.</summary>
public sealed class JsonContractTests
{
    private static readonly Account Ann = new("ann", "secret");

    private static readonly ISample[] Samples =
    [
        Of("anonymous", new { Name = "Zoë <3" }),
        Of("record that its polymorphic base does not list", new Profile("ann")),
        Of("scalars", new Scalars(DayOfWeek.Monday, DateTimeOffset.UnixEpoch, TimeSpan.FromMinutes(1), 1.50m, ulong.MaxValue, null)),
        Of("lists", new Lists(["a"], [1, 2])),
        Of("dictionary", new Dictionary<string, object> { ["Level"] = 3 }),
        Of("JsonObject", new JsonObject { ["Level"] = 3 }),
        Of("JsonElement", JsonElement.Parse("""{"Level":3}""")),
        Of("JObject", new JObject { ["Level"] = 3 }),
        Of("settable property and field", new Settable()),
        Of("private setter and field", new Session()),
        Of("private setter and field, as object", (object)new Session()),
        Of("private setter and field, nested", new Party([new()])),
        Of("private setter and field, not in the context", new Unlisted()),
        Of("IPEndPoint field", new Device()),
        Of("marked fields", new Marked()),
        Of("marked and unmarked field", new PartlyMarked()),
        Of("only fields", new OnlyFields()),
        Of("property and inherited fields", new InheritedFields()),
        Of("ignored property and fields", new IgnoredProperty()),
        Of("struct with property and field", new Health { Points = 5 }),
        Of("record struct", new Cell(2, 3)),
        Of("Vector3", new Vector3(1, 2, 3)),
        Of("Vector3, nested", new Unit(new(1, 2, 3))),
        Of("Quaternion", Quaternion.Identity),
        Of("tuple", (3, "ann")),
        Of("derived", Ann),
        Of<Entity>("derived, as the polymorphic base", Ann),
        Of<Profile>("derived, as an intermediate base", Ann),
        Of<INamed>("derived, as an interface", Ann),
        Of<object>("derived, as object", Ann),
        Of<Profile>("derived without further members, as an intermediate base", new Guest("ann")),
        Of<Command>("derived, as an empty base", new Attack(7)),
    ];

    private interface ISample
    {
        Task<IEnumerable<string>> DescribeAsync(Tracker tracker, string options);
    }

    [Fact]
    public async Task The_JSON_of_ordinary_types_matches_the_approved_file()
    {
        List<string> lines = [];
        foreach (var options in (string[])["default", "fresh", "used", "generated"])
        {
            await using var node = PresenceNode.StartInMemory(
                new() { JsonSerializerOptions = OptionsOf(options), Hocon = "akka.loglevel = OFF" }
            );
            foreach (var sample in Samples)
                lines.AddRange(await sample.DescribeAsync(node.Tracker, options));
        }

        Approved.Verify("json", string.Concat(lines.Order(StringComparer.Ordinal)));
    }

    internal static JsonSerializerOptions? OptionsOf(string name)
    {
        var web = new JsonSerializerOptions(JsonSerializerDefaults.Web);
        if (name == "used")
            _ = JsonSerializer.Serialize(0, web);
        return name switch
        {
            "default" => null,
            "generated" => GeneratedContext.Default.Options,
            _ => web,
        };
    }

    private static Sample<T> Of<T>(string name, T value) => new(name, value);

    private sealed class Sample<T>(string name, T value) : ISample
    {
        public async Task<IEnumerable<string>> DescribeAsync(Tracker tracker, string options)
        {
            var client = new ClientJson(OptionsOf(options), new JsonHubProtocolOptions().PayloadSerializerOptions);
            (string Writer, string Json)[] results =
            [
                ("node meta", await WriteAsync(() => new($"{tracker.CreateMeta(value)}"))),
                ("node payload", await WriteAsync(() => PublishAsync(tracker))),
                ("Metas.From", await WriteAsync(() => new($"{Metas.From(value, OptionsOf(options))}"))),
                ("client meta", await WriteAsync(() => new(client.WriteMeta(value).GetRawText()))),
                ("client payload", await WriteAsync(() => new(client.WritePayload(value).GetRawText()))),
            ];
            return from result in results
                group result.Writer by result.Json into writers
                select $"{name} | {options} | {(writers.Count() == results.Length ? "all" : string.Join(", ", writers))} | {writers.Key}\n";
        }

        private static async Task<string> WriteAsync(Func<ValueTask<string>> write)
        {
            try
            {
                return await write();
            }
            catch (Exception error)
            {
                return error.GetType().Name;
            }
        }

        private async ValueTask<string> PublishAsync(Tracker tracker)
        {
            await using var messages = await tracker.SubscribeMessagesAsync("room");
            await tracker.PublishAsync("room", "sample", value);
            return Encoding.UTF8.GetString((await messages.TakeAsync(1))[0].Payload.Span);
        }
    }
}
