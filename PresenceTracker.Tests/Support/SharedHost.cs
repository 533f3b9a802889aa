namespace PresenceTracker.Tests.Support;

/// <summary>A Host that many tests share. Each test uses its own topics.</summary>
public sealed class SharedHost : IAsyncLifetime
{
    private int _topics;

    internal HostNode Node { get; private set; } = null!;

    public string NewTopic() => $"room:{Interlocked.Increment(ref _topics)}";

    public async Task InitializeAsync() => Node = await HostNode.StartAsync();

    public async Task DisposeAsync() => await Node.DisposeAsync();
}

[CollectionDefinition(Name)]
public sealed class SharedHostCollection : ICollectionFixture<SharedHost>
{
    public const string Name = "shared host";
}
