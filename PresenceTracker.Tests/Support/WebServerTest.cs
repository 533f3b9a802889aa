using Microsoft.AspNetCore.Builder;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.Support;

/// <summary>Base class that disposes a test's servers and clients when the test ends.</summary>
public abstract class WebServerTest : IAsyncLifetime
{
    private protected const string Room = "room:1";

    private readonly Stack<IAsyncDisposable> _resources = new();

    public virtual Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        while (_resources.TryPop(out var last))
        {
            await last.DisposeAsync();
        }
    }

    /// <summary>Registers a resource for disposal. Resources are disposed in reverse order.</summary>
    private protected T DisposeAfterTest<T>(T resource)
        where T : IAsyncDisposable
    {
        _resources.Push(resource);
        return resource;
    }
}

/// <summary>Base class that starts one application, or a cluster of them, for each test.</summary>
public abstract class HubTest(
    int count = 1,
    string hocon = "",
    Action<WebApplication>? map = null,
    Action<PresenceHubOptions>? configure = null,
    IPresenceAuthorizer? authorizer = null
) : WebServerTest
{
    private readonly List<HubApp> _apps = [];

    private protected HubApp App => _apps[0];

    private protected HubApp Other => _apps[1];

    public override async Task InitializeAsync()
    {
        while (_apps.Count < count)
        {
            _apps.Add(
                DisposeAfterTest(
                    await HubApp.StartAsync(hocon, _apps.FirstOrDefault(), map: map, configure: configure, authorizer: authorizer)
                )
            );
        }
    }
}
