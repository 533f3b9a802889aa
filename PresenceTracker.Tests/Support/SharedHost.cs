using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.Support;

/// <summary>A Host that many tests share. Each test uses its own topics.</summary>
public sealed class SharedHost : IAsyncLifetime
{
    private int _topics;

    internal HostNode Node { get; private set; } = null!;

    public string NewTopic() => $"room:{Interlocked.Increment(ref _topics)}";

    // The protocol tests need private channels, which a Host without credentials keeps closed.
    public async Task InitializeAsync() =>
        Node = await HostNode.StartAsync(
            services => services.Configure<PresenceHubOptions>(hub => hub.AllowTopics("realtime-private:*")),
            []
        );

    public async Task DisposeAsync() => await Node.DisposeAsync();
}

[CollectionDefinition(Name)]
public sealed class SharedHostCollection : ICollectionFixture<SharedHost>
{
    public const string Name = "shared host";
}
