using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Primitives;

namespace PresenceTracker.Tests.Support;

/// <summary>
/// Builds the endpoints of the HTTP API at the first request that may need them. ASP.NET Core compiles each endpoint, which takes longer
/// than most hub and socket tests do.
/// </summary>
internal sealed class LazyPresenceApi : EndpointDataSource, IStartupFilter
{
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _built = new();
    private EndpointDataSource? _api;
    private volatile IReadOnlyList<Endpoint> _endpoints = [];

    public override IReadOnlyList<Endpoint> Endpoints => _endpoints;

    public override IChangeToken GetChangeToken() => new CancellationChangeToken(_built.IsCancellationRequested ? default : _built.Token);

    public void MapTo(IEndpointRouteBuilder app)
    {
        app.MapPresenceApi();
        app.DataSources.Remove(_api = app.DataSources.Last());
        app.DataSources.Add(this);
    }

    public void Build()
    {
        lock (_gate)
        {
            if (_built.IsCancellationRequested)
                return;

            _endpoints = _api?.Endpoints ?? [];
            _built.Cancel();
        }
    }

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Use(BuildIfNeededAsync));

    private Task BuildIfNeededAsync(HttpContext context, RequestDelegate next)
    {
        if (!context.Request.Path.StartsWithSegments("/hubs") && !context.Request.Path.StartsWithSegments("/socket"))
            Build();
        return next(context);
    }
}
