using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace PresenceTracker.SignalR.Startup;

/// <summary>
/// Removes our clients' secrets from the query in a request's span. ASP.NET Core redacts only <c>access_token</c>, and only in lower case.
/// It does not wait for routing, because a request to a mistyped path has the same secrets.
/// </summary>
internal sealed class TraceRedaction : IStartupFilter
{
    private const string QueryTag = "url.query";

    public static void AddTo(IServiceCollection services) =>
        services.TryAddEnumerable(ServiceDescriptor.Transient<IStartupFilter, TraceRedaction>());

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Use(InvokeAsync));

    private static Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        var span = context.Features.Get<IHttpActivityFeature>()?.Activity;
        if (span?.GetTagItem(QueryTag) is string query)
            span.SetTag(QueryTag, string.Join('&', query.Split('&').Select(parameter => Redact(parameter, context.Request.Path))));
        return next(context);
    }

    private static string Redact(string parameter, PathString path) =>
        parameter.Split('=', 2) is [var name, _] && IsSecret(Uri.UnescapeDataString(name), path) ? $"{name}=REDACTED" : parameter;

    private static bool IsSecret(string name, PathString path)
    {
        // A client ID lets a connection take the place of a guest.
        if (ApiKey.IsQueryParameter(name) || name.Equals("presence_client", StringComparison.OrdinalIgnoreCase))
            return true;

        // The application's own routes can use this name for anything.
        var isSocket = path.Value?.TrimEnd('/').Split('/')[^1].ToUpperInvariant() is "WEBSOCKET" or "LONGPOLL";
        return isSocket && name.Equals("token", StringComparison.OrdinalIgnoreCase);
    }
}
