using System.Reflection;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.Tests.Docs;

/// <summary>The application of the README's quick start, into which a reader pastes an example. It has no other presence service.</summary>
internal sealed class QuickStartApplication : IAsyncDisposable
{
    private WebApplication? _app;

    /// <param name="readersOwn">The interfaces that the examples leave to the reader, such as a database.</param>
    public QuickStartApplication(IEnumerable<Type> readersOwn)
    {
        // In Development, the error page shows the exception.
        Builder = WebApplication.CreateEmptyBuilder(new() { EnvironmentName = Environments.Development });
        Builder.Host.UseDefaultServiceProvider(container => container.ValidateOnBuild = container.ValidateScopes = true);
        Builder.WebHost.UseTestServer();
        Builder.Logging.ClearProviders();
        ReflectedHubCalls.AddTo(Builder.Services);
        Builder.Configuration["PresenceApiKey"] = "secret";
        Builder.Configuration["ConnectionStrings:redis"] = Builder.Configuration["REDIS_URL"] = "rediss://cache.invalid";
        Builder.Services.AddRouting().AddSignalR().AddPresence();
        Builder.Services.AddDbContext<AppDb>();
        Builder.Services.PostConfigure<RouteHandlerOptions>(routes => routes.ThrowOnBadRequest = false); // A route may require a query.
        foreach (var type in readersOwn)
            Builder.Services.AddSingleton(type, DispatchProxy.Create(type, typeof(StandIn)));

        // The addresses and databases in the examples do not exist.
        Builder.Services.PostConfigure<PresenceTrackerOptions>(options => (options.InMemory, options.Store) = (true, null));
    }

    public WebApplicationBuilder Builder { get; }

    /// <summary>Built on first use.</summary>
    public WebApplication App => _app ??= Builder.Build();

    /// <summary>Starts the application and requests each route, because a missing policy or scheme fails only then.</summary>
    public async Task AssertWorksAsync()
    {
        await App.StartAsync();
        await App.Services.GetRequiredService<Tracker>().Ready;
        using var http = App.GetTestClient();
        foreach (var route in App.Services.GetRequiredService<EndpointDataSource>().Endpoints.OfType<RouteEndpoint>())
        {
            if (route.RoutePattern is not { Parameters: [], RawText: { } path })
                continue;

            using var response = await http.GetAsync(path, HttpCompletionOption.ResponseHeadersRead);
            if (response.StatusCode == HttpStatusCode.InternalServerError)
                Assert.Fail($"GET {path}: {await response.Content.ReadAsStringAsync()}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_app is null)
            return;

        if (_app.Lifetime.ApplicationStarted.IsCancellationRequested)
            await _app.StopAsync();
        await _app.DisposeAsync();
    }

    public class StandIn : DispatchProxy
    {
        protected override object Invoke(MethodInfo? targetMethod, object?[]? args) => Task.CompletedTask;
    }
}
