using System.Security.Claims;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Authorization;
using Microsoft.AspNetCore.Components.Server.Circuits;
using Microsoft.AspNetCore.Components.Web;
using Microsoft.Extensions.Logging.Abstractions;
using PresenceTracker.Blazor;

namespace PresenceTracker.Tests.Blazor;

/// <summary>Simulates the service scope and circuit events of a Blazor Server page.</summary>
internal sealed class BlazorPage : IAsyncDisposable
{
    private readonly AsyncServiceScope _scope;
    private readonly CircuitHandler _circuit;

    /// <param name="userId">Null for an anonymous visitor.</param>
    public BlazorPage(IServiceProvider application, string? userId = null, params Claim[] claims)
    {
        _scope = application.CreateAsyncScope();
        _circuit = _scope.ServiceProvider.GetServices<CircuitHandler>().OfType<PresenceCircuitHandler>().Single();
        Presence = _scope.ServiceProvider.GetRequiredService<CircuitPresence>();
        SetUser(userId, claims);
    }

    public CircuitPresence Presence { get; }

    public IServiceProvider Services => _scope.ServiceProvider;

    /// <summary>An application with Blazor Server and presence.</summary>
    public static ServiceProvider Application(PresenceNode node)
    {
        var services = new ServiceCollection();
        services.AddLogging();
        services.AddSingleton(node.Tracker);
        services.AddServerSideBlazor().AddPresence();
        services.AddSignalR().AddPresence();
        return services.BuildServiceProvider();
    }

    /// <summary>Does what a circuit does when it starts or reconnects, and when it refreshes its authentication.</summary>
    public void SetUser(string? userId, params Claim[] claims)
    {
        var user = userId is null ? new ClaimsIdentity() : new([new Claim(ClaimTypes.NameIdentifier, userId), .. claims], "test");
        var provider = (IHostEnvironmentAuthenticationStateProvider)Services.GetRequiredService<AuthenticationStateProvider>();
        provider.SetAuthenticationState(Task.FromResult(new AuthenticationState(new ClaimsPrincipal(user))));
    }

    public Task ConnectAsync() => _circuit.OnConnectionUpAsync(null!, CancellationToken.None);

    public Task LoseConnectionAsync() => _circuit.OnConnectionDownAsync(null!, CancellationToken.None);

    /// <summary>Raises the circuit events that occur when the browser closes the page.</summary>
    public async Task CloseAsync()
    {
        await LoseConnectionAsync();
        await _circuit.OnCircuitClosedAsync(null!, CancellationToken.None);
    }

    /// <summary>Renders a list without a circuit.</summary>
    public async Task<string> RenderAsync(Dictionary<string, object?> parameters)
    {
        await using var renderer = new HtmlRenderer(_scope.ServiceProvider, NullLoggerFactory.Instance);
        return await renderer.Dispatcher.InvokeAsync(async () =>
            (await renderer.RenderComponentAsync<PresenceList>(ParameterView.FromDictionary(parameters))).ToHtmlString()
        );
    }

    public ValueTask DisposeAsync() => _scope.DisposeAsync();
}
