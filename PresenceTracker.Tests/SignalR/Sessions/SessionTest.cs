using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Blazor;
using PresenceTracker.Tests.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Sessions;

/// <summary>One node with every endpoint, whose authorizer reads a database that the test changes and delays.</summary>
public abstract class SessionTest : WebServerTest
{
    // Supabase clients need this prefix, and the other endpoints accept it.
    private protected const string A = "realtime:a";
    private protected const string B = "realtime:b";

    public static TheoryData<ClientProtocol> Protocols => [.. Enum.GetValues<ClientProtocol>()];

    private protected FakeTimeProvider Time { get; } = TestTokens.NewClock();

    private protected DatabaseAuthorizer Database { get; } = new();

    private protected RecordingLoggerProvider Log { get; } = new("PresenceTracker");

    private protected HubApp App { get; private set; } = null!;

    private protected Tracker Tracker => App.Tracker;

    private protected async Task StartAsync(Action<PresenceHubOptions>? configure = null, Action<IServiceCollection>? add = null) =>
        App = DisposeAfterTest(await HubApp.StartAsync(url: ListenUrl, authorizer: Database, configure: configure, add: services =>
            {
                TestTokens.AddTo(services.AddSingleton<TimeProvider>(Time).AddSingleton<ILoggerProvider>(Log));
                services.Configure<PresenceHubOptions>(options => options.RenewTokensInPlace = true);
                services.AddServerSideBlazor().AddPresence();
                add?.Invoke(services);
            }));

    private protected async Task<FrameClient> ConnectAsync(ClientProtocol protocol, string user, params string[] topics)
    {
        var client = DisposeAfterTest(await FrameClient.ConnectAsync(App, protocol, user));
        foreach (var topic in topics)
            await client.SucceedsAsync(client.JoinAsync(topic));
        return client;
    }

    private protected async Task<BlazorPage> OpenPageAsync(string user)
    {
        var page = DisposeAfterTest(new BlazorPage(App.Services, user));
        await page.ConnectAsync();
        return page;
    }

    /// <summary>Causes a join and a message that contain the text.</summary>
    private protected async Task CauseActivityAsync(string topic, string text)
    {
        await Tracker.TrackAsync(topic, $"{text}-user", Owner.Connection(text));
        await Tracker.PublishAsync(topic, "said", $"{text}-message");
    }

    /// <summary>Asserts that the client receives everything from one topic, and that no frame has anything new from another.</summary>
    private protected async Task AssertReceivesOnlyAsync(FrameClient client, string open, string closed)
    {
        await CauseActivityAsync(closed, "secret");
        await CauseActivityAsync(open, "public");
        await client.UntilAsync("public-user");
        await client.UntilAsync("public-message");
        client.AssertNoFrameHas("secret");
    }
}

/// <summary>Allows what is not listed. The gates are named after the topic, or "hidden" and "invisible".</summary>
internal sealed class DatabaseAuthorizer : IPresenceAuthorizer
{
    public static PresenceAccess Denied { get; } = PresenceAccess.Refused("Denied by the database.");

    public AnswerGates Gates { get; } = new();

    public ConcurrentDictionary<string, (PresenceAccess Join, PresenceAccess List)> Topics { get; } = new();

    public string[] Friends { get; set; } = ["ann", "cat"];

    public string[] Invisible { get; set; } = [];

    public string[] HiddenFromBob { get; set; } = [];

    public ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken cancellationToken) =>
        Gates.PassAsync(topic, Topics.GetValueOrDefault(topic).Join ?? PresenceAccess.Allowed);

    public ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
        Gates.PassAsync(topic, Topics.GetValueOrDefault(topic).List ?? PresenceAccess.Allowed);

    public ValueTask<PresenceAccess> MayWatchAsync(
        PresenceCaller caller,
        IReadOnlyCollection<string> keys,
        CancellationToken cancellationToken
    ) => new(keys.Except(Friends).Any() ? Denied : PresenceAccess.Allowed);

    public ValueTask<PresenceAccess> MayShowAsync(
        PresenceCaller caller,
        string topic,
        string key,
        Meta meta,
        CancellationToken cancellationToken
    ) => new($"{meta}".Contains("role", StringComparison.Ordinal) ? Denied : PresenceAccess.Allowed);

    public ValueTask<bool> IsInvisibleAsync(PresenceCaller caller, string topic, string key, CancellationToken cancellationToken) =>
        Gates.PassAsync("invisible", Invisible.Contains(key));

    public ValueTask<IReadOnlyCollection<string>> GetHiddenKeysAsync(PresenceCaller caller, CancellationToken cancellationToken) =>
        Gates.PassAsync<IReadOnlyCollection<string>>("hidden", caller.UserId == "bob" ? HiddenFromBob : []);
}
