using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace PresenceTracker.SignalR.Startup;

/// <summary>
/// Makes browsers revalidate the scripts of our packages, whose URLs are the same in every release. The static file middleware sends no
/// <c>Cache-Control</c>, so a browser would keep a script for a tenth of its age. A header that the application sets is left as it is.
/// </summary>
internal sealed class ScriptCaching : IStartupFilter
{
    private const string Folders = "/_content/PresenceTracker.";

    public static void AddTo(IServiceCollection services) =>
        services.TryAddEnumerable(ServiceDescriptor.Transient<IStartupFilter, ScriptCaching>());

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Use(InvokeAsync));

    private static Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        // The application has not removed its path base yet.
        if (context.Request.Path.Value?.Contains(Folders, StringComparison.OrdinalIgnoreCase) == true)
            context.Response.OnStarting(AddHeaderAsync, context.Response);
        return next(context);
    }

    private static Task AddHeaderAsync(object response)
    {
        var headers = ((HttpResponse)response).Headers;
        if (headers.CacheControl.Count == 0 && headers.Expires.Count == 0)
            headers.CacheControl = "no-cache";
        return Task.CompletedTask;
    }
}
