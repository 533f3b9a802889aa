using System.Numerics;
using System.Runtime.Serialization;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Newtonsoft.Json.Linq;
using PresenceTracker.SignalR.Client;
using PresenceTracker.Tests.Contract;
using static PresenceTracker.Tests.Contract.OrdinaryTypes;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>Nothing that an application leaves out is published, and no value is lost. See also <see cref="JsonContractTests"/>.</summary>
public sealed class PrivateMembersTests
{
    private const string OnlyName = """{"name":"ann"}""";

    private static readonly Dictionary<string, (object Value, string Advice)> Rejected = new()
    {
        ["only private data"] = (new Hidden(), "would lose all its members"),
        ["an empty base, nested"] = (new { Next = (Command)new Attack(7) }, "would lose all its members"),
        ["JObject"] = (new JObject { ["level"] = 3 }, "JsonNode.Parse"),
        ["JValue, nested"] = (new { Level = new JValue(3) }, "JsonNode.Parse"),
        ["ignored by Newtonsoft"] = (new NewtonsoftUser(), "[System.Text.Json.Serialization.JsonIgnore]"),
        ["ignored by Newtonsoft in the base"] = (new NewtonsoftAdmin(), "SessionToken"),
        ["not opted in with Newtonsoft"] = (new OptInUser(), "SessionToken"),
    };

    public static TheoryData<string> RejectedNames => [.. Rejected.Keys];

    [Theory]
    [InlineData("default")]
    [InlineData("fresh")]
    [InlineData("used")]
    [InlineData("generated")]
    public async Task The_fields_of_a_class_with_properties_are_neither_written_nor_read(string options)
    {
        await using var node = PresenceNode.StartInMemory(new() { JsonSerializerOptions = JsonContractTests.OptionsOf(options) });
        var client = new ClientJson(JsonContractTests.OptionsOf(options), protocol: null);

        Assert.All((object[])[new Session(), new Device(), new Unlisted()], value =>
        {
            Assert.Equal(OnlyName, $"{node.Tracker.CreateMeta(value)}");
            Assert.Equal(OnlyName, client.WriteMeta(value).GetRawText());
        });
        Assert.Equal("secret", node.Tracker.CreateMeta(new { SessionToken = "forged" }).As<Session>()!.SessionToken);
    }

    [Theory]
    [MemberData(nameof(RejectedNames))]
    public void A_value_that_would_lose_or_leak_data_is_rejected_by_the_node_and_the_client(string name)
    {
        var (value, advice) = Rejected[name];
        var client = new ClientJson(configured: null, protocol: null);

        Exception[] errors =
        [
            Assert.Throws<InvalidMetaException>(() => Metas.From(value)),
            Assert.Throws<HubException>(() => client.WriteMeta(value)),
            Assert.Throws<HubException>(() => client.WritePayload(value)),
        ];

        Assert.All(errors, error => Assert.Contains(advice, error.Message, StringComparison.Ordinal));
    }

    [Fact]
    public void A_value_without_data_and_a_value_whose_members_are_all_ignored_are_empty_objects() =>
        Assert.All((object[])[new(), new { }, new Wait(), new AllIgnored()], value => Assert.Equal("{}", $"{Metas.From(value)}"));

    [Fact]
    public void Fields_that_another_serializer_ignores_are_not_added() =>
        Assert.All((object[])[new UnityUser(), new ContractUser()], value => Assert.Equal(OnlyName, $"{Metas.From(value)}"));

    [Fact]
    public void An_attribute_of_System_Text_Json_decides_for_a_member_that_Newtonsoft_ignores() =>
        Assert.Equal(OnlyName, $"{Metas.From(new MarkedForBoth())}");

    [Fact]
    public void A_struct_that_would_be_read_as_zeros_is_an_error()
    {
        var meta = Metas.From(new Seat(4));

        var error = Assert.ThrowsAny<JsonException>(() => meta.As<Seat>());

        Assert.Contains("[JsonConstructor]", error.Message, StringComparison.Ordinal);
        Assert.ThrowsAny<JsonException>(() => meta.TryAs<Seat>(out _));
    }

    [Fact]
    public void A_value_that_is_declared_as_an_intermediate_base_has_only_the_members_of_that_base() =>
        Assert.Equal(OnlyName, $"{Metas.From<Profile>(new Account("ann", "ann@example.com"))}");

    [Fact]
    public void An_object_whose_base_is_in_the_context_of_a_call_has_only_the_members_of_that_base()
    {
        var meta = Metas.From(new Dictionary<string, object> { ["user"] = new Unlisted() }, GeneratedContext.Default.Options);

        Assert.Equal($$"""{"user":{{OnlyName}}}""", $"{meta}");
    }

    [Fact]
    public void A_modifier_that_selects_one_field_publishes_no_other()
    {
        var json = WithModifier(type =>
        {
            var level = type.CreateJsonPropertyInfo(typeof(int), "rank");
            level.Get = value => ((OnlyFields)value).Level;
            type.Properties.Add(level);
        });

        Assert.Equal("""{"rank":3}""", $"{Metas.From(new OnlyFields(), json)}");
    }

    [Fact]
    public void A_resolver_of_the_application_gets_no_fields()
    {
        var error = Assert.Throws<InvalidMetaException>(() => Metas.From(Vector2.One, WithModifier(_ => { })));

        Assert.Contains("IncludeFields", error.Message, StringComparison.Ordinal);
    }

    private static JsonSerializerOptions WithModifier(Action<JsonTypeInfo> modify)
    {
        var resolver = new DefaultJsonTypeInfoResolver();
        resolver.Modifiers.Add(type =>
        {
            if (type.Type == typeof(OnlyFields))
                modify(type);
        });
        return new() { TypeInfoResolver = resolver };
    }

    private readonly struct Seat(int number)
    {
        public int Number { get; } = number;
    }

    private sealed record Wait : Command;

    private sealed class Hidden
    {
        internal string Name { get; set; } = "ann";
    }

    private sealed class AllIgnored
    {
        [JsonIgnore]
        public string SessionToken { get; set; } = "secret";
    }

    private class NewtonsoftUser
    {
        public string Name { get; set; } = "ann";

        [Newtonsoft.Json.JsonIgnore]
        public virtual string SessionToken { get; set; } = "secret";
    }

    private sealed class NewtonsoftAdmin : NewtonsoftUser
    {
        public override string SessionToken { get; set; } = "secret";
    }

    [DataContract]
    private sealed class ContractUser
    {
        [DataMember]
        public string Name = "ann";

        public string SessionToken = "secret";
    }

    [Newtonsoft.Json.JsonObject(Newtonsoft.Json.MemberSerialization.OptIn)]
    private sealed class OptInUser
    {
        [Newtonsoft.Json.JsonProperty]
        public string Name { get; set; } = "ann";

        public string SessionToken { get; set; } = "secret";
    }

    private sealed class MarkedForBoth
    {
        [Newtonsoft.Json.JsonIgnore]
        [JsonInclude]
        public string Name { get; set; } = "ann";

        [Newtonsoft.Json.JsonIgnore]
        [JsonIgnore]
        public string SessionToken { get; set; } = "secret";
    }

    private sealed class UnityUser
    {
        public string Name = "ann";

        [NonSerialized]
        public string Password = "secret";

        [Newtonsoft.Json.JsonIgnore]
        public string SessionToken = "secret";
    }
}
