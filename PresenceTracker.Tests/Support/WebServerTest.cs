using Microsoft.AspNetCore.Builder;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.Support;

/// <summary>Base class that disposes a test's servers and clients when the test ends.</summary>
public abstract class WebServerTest : IAsyncLifetime
{
    private protected const string Room = "room:1";

    private readonly ConcurrentStack<IAsyncDisposable> _resources = new();

    /// <summary>Set it before the servers start, in a test that is about sockets or has a client in another process.</summary>
    private protected bool UsesSockets { get; set; }

    /// <summary>The <c>url</c> for <see cref="HubApp.StartAsync"/>; null runs the server in memory.</summary>
    private protected string? ListenUrl => UsesSockets ? "http://127.0.0.1:0" : null;

    public virtual Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        while (_resources.TryPop(out var last))
        {
            await last.DisposeAsync();
        }
    }

    /// <summary>Registers a resource for disposal, from any thread. Resources are disposed in reverse order.</summary>
    private protected T DisposeAfterTest<T>(T resource)
        where T : IAsyncDisposable
    {
        _resources.Push(resource);
        return resource;
    }
}

/// <summary>Base class that starts one application, or a cluster of them, for each test. They run in memory by default.</summary>
public abstract class HubTest(
    int count = 1,
    string hocon = "",
    Action<WebApplication>? map = null,
    Action<PresenceHubOptions>? configure = null,
    IPresenceAuthorizer? authorizer = null,
    bool usesSockets = false
) : WebServerTest
{
    private readonly List<HubApp> _apps = [];

    private protected HubApp App => _apps[0];

    private protected HubApp Other => _apps[1];

    public override async Task InitializeAsync()
    {
        UsesSockets = usesSockets;
        while (_apps.Count < count)
        {
            _apps.Add(
                DisposeAfterTest(
                    await HubApp.StartAsync(
                        hocon,
                        _apps.FirstOrDefault(),
                        ListenUrl,
                        map: map,
                        configure: configure,
                        authorizer: authorizer
                    )
                )
            );
        }
    }
}
