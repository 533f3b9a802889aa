using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Client;
using PresenceTracker.Tests.Contract;
using static PresenceTracker.Tests.Contract.OrdinaryTypes;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>No member that the application has left out is published. <see cref="JsonContractTests"/> has more types.</summary>
public sealed class PrivateMembersTests : WebServerTest
{
    private const string OnlyName = """{"name":"ann"}""";

    [Theory]
    [InlineData("used")]
    [InlineData("generated")]
    public async Task The_fields_of_a_class_with_properties_are_neither_written_nor_read(string options)
    {
        await using var node = PresenceNode.StartInMemory(new() { JsonSerializerOptions = JsonContractTests.OptionsOf(options) });

        await node.Tracker.TrackAsync(Room, "ann", Owner.Connection("c1"), new Session());
        await node.Tracker.TrackAsync(Room, "ann", Owner.Connection("c2"), new Device());

        Assert.Equal([OnlyName, OnlyName], node.Tracker.List(Room).Select(presence => $"{presence.Meta}"));
        Assert.Equal("secret", node.Tracker.CreateMeta(new { SessionToken = "forged" }).As<Session>()!.SessionToken);
    }

    [Fact]
    public void A_value_that_is_declared_as_an_intermediate_base_has_only_the_members_of_that_base() =>
        Assert.Equal(OnlyName, $"{Metas.From<Profile>(new Account("ann", "ann@example.com"))}");

    [Fact]
    public void A_type_that_only_overrides_or_implements_the_declared_members_keeps_its_discriminator() =>
        Assert.All([Metas.From<Move>(new Jump()), Metas.From<IMove>(new Jump())], meta =>
            Assert.Equal("""{"$type":"jump","cost":2}""", $"{meta}")
        );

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
    public void A_modifier_can_remove_a_field_of_a_class_that_has_only_fields() =>
        Assert.Equal("""{"Level":3}""", $"{Metas.From(new OnlyFields(), WithModifier(type => type.Properties.RemoveAt(1)))}");

    [Theory]
    [InlineData("default", "published", false)]
    [InlineData("default", "published", true)]
    [InlineData("used", "left out", false)]
    [InlineData("generated", "left out", true)]
    public async Task Only_a_class_whose_JSON_depends_on_the_options_causes_a_warning(string options, string outcome, bool usesClient)
    {
        using var log = new RecordingLoggerProvider("PresenceTracker");
        using var loggers = LoggerFactory.Create(logging => logging.AddProvider(log));
        var json = JsonContractTests.OptionsOf(options);
        var app = await HubApp.StartInMemoryAsync(add: services =>
            services.Configure<PresenceTrackerOptions>(node =>
                (node.JsonSerializerOptions, node.LoggerFactory, node.Hocon) = (json, loggers, $"{node.Hocon}\nakka.loglevel = WARNING")
            )
        );
        var connection = InMemoryServers.ConnectionBuilder().WithUrl(DisposeAfterTest(app).Hub).Build();
        await using var client = new PresenceHubClient(
            connection,
            new() { JsonSerializerOptions = json, Logger = log.CreateLogger("PresenceTracker") }
        );
        client.Start();
        var room = new PresenceRoom(client, Room);
        await room.JoinAsync("ann").InTime();

        object[] clear = [new Settable(), new Marked(), new OnlyFields(), new IgnoredProperty(), new Health()];
        foreach (var value in (object[])[.. clear, new Party([]), new Party([new()]), new PartlyMarked()])
            await (usesClient ? room.SendAsync("sample", value) : app.Tracker.PublishAsync(Room, "sample", value)).InTime();

        var warnings = log
            .Entries.Select(entry => entry.Text)
            .Where(text => text.Contains("[JsonInclude]") && text.Contains("[JsonIgnore]"));
        await Expect.UntilAsync(() => warnings.Any(text => text.Contains(nameof(PartlyMarked))), "the last warning");
        Assert.Equal(2, warnings.Count());
        Assert.Contains($"SessionToken of {typeof(Session)} are {outcome}", warnings.First(), StringComparison.Ordinal);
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

    [JsonDerivedType(typeof(Jump), "jump")]
    private interface IInput;

    private interface IMove : IInput
    {
        int Cost { get; }
    }

    private abstract class Move : IMove
    {
        public abstract int Cost { get; }
    }

    private sealed class Jump : Move
    {
        public override int Cost => 2;
    }
}
