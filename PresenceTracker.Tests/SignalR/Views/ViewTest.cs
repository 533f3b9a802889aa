using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Views;

/// <summary>Base class for tests of views, with an authorizer whose decisions a test can change.</summary>
public abstract class ViewTest : WebServerTest
{
    private protected static readonly Owner Device = Owner.Connection("device");

    private protected ChangeableAuthorizer Access { get; } = new();

    private protected static Task TrackAsync(HubApp app, params string[] keys) =>
        Task.WhenAll(keys.Select(key => app.Tracker.TrackAsync(Room, key, Device)));

    private protected static object Page(int offset, int limit, string topic = Room) =>
        new
        {
            topic,
            offset,
            limit,
        };

    private protected static object Keys(params string[] keys) => new { topic = Room, keys };

    private protected static object Counts(params string[] topics) => new { topics };

    private protected async Task<HubApp> StartAsync(
        Action<PresenceHubOptions>? configure = null,
        HubApp? first = null,
        Action<IServiceCollection>? add = null
    ) =>
        DisposeAfterTest(
            await HubApp.StartInMemoryAsync(
                first: first,
                add: services =>
                {
                    services.AddSignalR().AddMessagePackProtocol();
                    add?.Invoke(services);
                },
                map: HubApp.SignInByQuery,
                configure: options =>
                {
                    options.CountInterval = TimeSpan.FromMilliseconds(10);
                    configure?.Invoke(options);
                },
                authorizer: Access
            )
        );

    private protected async Task<HubViewClient> ConnectAsync(HubApp app, string user = "viewer", bool usesMessagePack = false) =>
        DisposeAfterTest(await HubViewClient.ConnectAsync(app, user, usesMessagePack));

    private protected sealed class ChangeableAuthorizer : OpenAuthorizer, IPresenceAuthorizer
    {
        public ConcurrentDictionary<string, string[]> HiddenKeysByViewer { get; } = new();

        public ConcurrentDictionary<string, bool> IsInvisible { get; } = new();

        public string[] ForbiddenTopics { get; set; } = [];

        public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
            new(ForbiddenTopics.Contains(topic) ? PresenceAccess.Refused("The topic is private.") : PresenceAccess.Allowed);

        public ValueTask<IReadOnlyCollection<string>> GetHiddenKeysAsync(PresenceCaller caller, CancellationToken cancellationToken) =>
            new(HiddenKeysByViewer.GetValueOrDefault(caller.UserId ?? "", []));

        public ValueTask<bool> IsInvisibleAsync(PresenceCaller caller, string topic, string key, CancellationToken cancellationToken) =>
            new(IsInvisible.GetValueOrDefault(key));
    }
}
