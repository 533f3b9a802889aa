using System.Reflection;
using System.Security.Claims;
using Moq;
using PresenceTracker.Messages;
using PresenceTracker.SignalR.Access;
using PresenceTracker.Tests.Blazor;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>Authorizers that derive from the default rules, or from those of the token.</summary>
public sealed class DerivedAuthorizerTests : WebServerTest
{
    private static readonly Claim Token = new("presence", """{"join":["room"],"track":["online"],"watch":["online"]}""");
    private static readonly PresenceCaller Ann = new("c1", "ann", new(new ClaimsIdentity([Token], "token")));
    private static readonly PresenceAccess Closed = PresenceAccess.Refused("Closed.");

    public static TheoryData<Type> BaseClasses => [typeof(StandardPresenceAuthorizer), typeof(ClaimsPresenceAuthorizer)];

    /// <summary>A method that a class leaves to the interface's default would ignore a method of that name in a derived class.</summary>
    [Theory]
    [MemberData(nameof(BaseClasses))]
    public void Every_method_of_the_interface_can_be_overridden(Type type)
    {
        Assert.True(type is { IsPublic: true, IsSealed: false });
        Assert.All(ImplementationsIn(type), method =>
            Assert.True(method is { DeclaringType.IsClass: true, IsPublic: true, IsVirtual: true, IsFinal: false }, method.Name)
        );
    }

    [Fact]
    public async Task Every_method_of_the_interface_reaches_a_scoped_authorizer()
    {
        var mock = new Mock<IPresenceAuthorizer>();
        await using var app = await HubApp.StartInMemoryAsync(add: services => services.AddScoped(_ => mock.Object));
        var methods = typeof(IPresenceAuthorizer).GetMethods();

        foreach (var method in methods)
            method.Invoke(ApplicationAuthorizer.Resolve(app.Services), new object?[method.GetParameters().Length]);

        Assert.Equal(methods, mock.Invocations.Select(call => call.Method));
    }

    [Fact]
    public async Task A_topic_rule_covers_joining_listing_and_sending()
    {
        foreach (var rules in (IPresenceAuthorizer[])[new TopicRule(Closed), new TokenAndTopicRule(Closed)])
            Assert.Equal([Closed, Closed, Closed], await AskAsync(rules, "room"));

        Assert.Equal([Closed, Closed], (await AskAsync(new TokenAndTopicRule(Closed), "online"))[..2]);
    }

    [Fact]
    public async Task A_rule_for_joining_restricts_what_a_token_may_list_only_through_its_right_to_join()
    {
        var reader = Ann with { User = new(new ClaimsIdentity([new Claim("presence", """{"join":["room"],"list":["news"]}""")], "token")) };

        Assert.Same(Closed, await new TokenAndJoinRule().MayListAsync(reader, "room", default));
        Assert.Same(PresenceAccess.Allowed, await new TokenAndJoinRule().MayListAsync(reader, "news", default));
    }

    [Fact]
    public async Task A_topic_rule_cannot_grant_more_than_the_other_rules()
    {
        foreach (var answer in (PresenceAccess[])[PresenceAccess.Allowed, PresenceAccess.PublishOnly, PresenceAccess.WatchedKeysOnly])
        {
            Assert.Contains("cannot join as bob", (await new TopicRule(answer).MayJoinAsync(Ann, "room", "bob", default)).Reason);
            Assert.Contains("Join the topic", (await new TopicRule(answer).MaySendAsync(Ann, "room", null, "new_msg", default)).Reason);
            Assert.All(await AskAsync(new TokenAndTopicRule(answer), "other"), access => Assert.Contains("The token", access.Reason));
        }

        var partial = await AskAsync(new TokenAndTopicRule(PresenceAccess.Allowed), "online");
        Assert.Equal([PresenceAccess.PublishOnly, PresenceAccess.WatchedKeysOnly], partial[..2]);
    }

    [Theory]
    [InlineData(ServiceLifetime.Scoped)]
    [InlineData(ServiceLifetime.Singleton)]
    public async Task An_anonymous_client_joins_only_an_application_without_authentication(ServiceLifetime lifetime)
    {
        var open = await StartAsync<MessageRule>(lifetime, _ => { });
        var withUsers = await StartAsync<MessageRule>(lifetime, services => services.AddAuthentication().AddCookie());

        await DisposeAfterTest(await SignalRClient.ConnectAsync(open)).JoinAsync(Room, "ann");
        await DisposeAfterTest(await SignalRClient.ConnectAsync(withUsers))
            .AssertRejectedAsync("Authentication", "Join", Room, "ann", new { });
    }

    [Theory]
    [InlineData(ServiceLifetime.Scoped)]
    [InlineData(ServiceLifetime.Singleton)]
    public async Task Topic_names_need_the_API_key_unless_the_rule_for_listing_is_replaced(ServiceLifetime lifetime)
    {
        Assert.Equal(HttpStatusCode.Unauthorized, await ReadAsync(await StartAsync<MessageRule>(lifetime, Add)));
        Assert.Equal(HttpStatusCode.Unauthorized, await ReadAsync(await StartAsync<TopicRule>(lifetime, Add)));
        Assert.Equal(HttpStatusCode.OK, await ReadAsync(await StartAsync<OpenAuthorizer>(lifetime, Add)));

        static void Add(IServiceCollection services) => services.AddSingleton(Closed).AddPresenceApi(api => api.ApiKey = "secret");
        static async Task<HttpStatusCode> ReadAsync(HubApp app) => (await app.Http.GetAsync("/api/keys/bob?user=ann")).StatusCode;
    }

    [Theory]
    [InlineData(ServiceLifetime.Scoped)]
    [InlineData(ServiceLifetime.Singleton)]
    public async Task Every_authorizer_applies_to_Blazor_pages(ServiceLifetime lifetime)
    {
        Assert.Equal((true, true), await JoinAndListAsync(await StartAsync<MessageRule>(lifetime, Add)));
        Assert.Equal((false, false), await JoinAndListAsync(await StartAsync<ClaimsPresenceAuthorizer>(lifetime, Add)));
        Assert.Equal((false, false), await JoinAndListAsync(await StartAsync<TopicRule>(lifetime, Add)));

        static void Add(IServiceCollection services) => services.AddSingleton(Closed).AddServerSideBlazor().AddPresence();

        static async Task<(bool HasJoined, bool SeesList)> JoinAndListAsync(HubApp app)
        {
            await app.Tracker.TrackAsync(Room, "bob", Owner.Connection("bob"));
            await using var page = new BlazorPage(app.Services, "ann");
            var html = await page.RenderAsync(new() { ["Topic"] = Room, ["WatchOnly"] = true });
            await page.ConnectAsync();
            await Record.ExceptionAsync(() => page.Presence.JoinAsync(Room, key: null, new { }));
            return (app.Tracker.IsOnline("ann"), html.Contains("bob", StringComparison.Ordinal));
        }
    }

    [Fact]
    public void A_second_authorizer_cannot_drop_the_rules_of_the_first()
    {
        var services = new ServiceCollection().AddPresenceAuthorizer<TopicRule>();

        var error = Assert.Throws<InvalidOperationException>(() => services.AddPresenceAuthorizer<MessageRule>());

        Assert.StartsWith("MessageRule would replace the rules of TopicRule", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Only_an_override_adds_the_step_that_stamps_messages()
    {
        Assert.False(ApplicationAuthorizer.StampsMessages(new TokenAndTopicRule(Closed)));
        Assert.True(ApplicationAuthorizer.StampsMessages(new MessageRule()));
    }

    private static MethodInfo[] ImplementationsIn(Type type) => type.GetInterfaceMap(typeof(IPresenceAuthorizer)).TargetMethods;

    private static async Task<PresenceAccess[]> AskAsync(IPresenceAuthorizer rules, string topic) =>
        [
            await rules.MayJoinAsync(Ann, topic, "ann", default),
            await rules.MayListAsync(Ann, topic, default),
            await rules.MaySendAsync(Ann, topic, "ann", "new_msg", default),
        ];

    private async Task<HubApp> StartAsync<TRules>(ServiceLifetime lifetime, Action<IServiceCollection> add)
    {
        add += services => services.Add(new ServiceDescriptor(typeof(IPresenceAuthorizer), typeof(TRules), lifetime));
        return DisposeAfterTest(await HubApp.StartInMemoryAsync(add: add, map: HubApp.SignInByQuery));
    }

    private sealed class MessageRule : StandardPresenceAuthorizer
    {
        public override ValueTask<TopicMessage> StampMessageAsync(PresenceCaller caller, TopicMessage message, CancellationToken token) =>
            new(message.WithPayload("stamped"));
    }

    private sealed class TopicRule(PresenceAccess answer) : StandardPresenceAuthorizer
    {
        public override ValueTask<PresenceAccess> MayAccessTopicAsync(PresenceCaller caller, string topic, CancellationToken token) =>
            new(answer);
    }

    private sealed class TokenAndJoinRule : ClaimsPresenceAuthorizer
    {
        public override ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken token) =>
            new(Closed);
    }

    private sealed class TokenAndTopicRule(PresenceAccess answer) : ClaimsPresenceAuthorizer
    {
        public override ValueTask<PresenceAccess> MayAccessTopicAsync(PresenceCaller caller, string topic, CancellationToken token) =>
            new(answer);
    }
}
