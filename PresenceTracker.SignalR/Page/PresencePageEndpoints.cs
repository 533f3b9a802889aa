using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using PresenceTracker;
using PresenceTracker.SignalR.Cookies;
using PresenceTracker.SignalR.Http;
using PresenceTracker.SignalR.Http.Endpoints;
using PresenceTracker.SignalR.Http.Input;
using PresenceTracker.SignalR.Http.Streams;
using PresenceTracker.SignalR.Page;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Maps the admin page.</summary>
public static class PresencePageEndpoints
{
    /// <summary>
    /// Maps the admin page, which shows every topic, user and node, and can end presences. Requires
    /// <see cref="Microsoft.Extensions.DependencyInjection.PresenceApiServiceCollectionExtensions.AddPresenceApi"/>.
    /// </summary>
    /// <remarks>
    /// Operators need <see cref="PresenceApiOptions.ApiKey"/>, or must satisfy a policy or role that you require, as in
    /// <c>MapPresencePage().RequireAuthorization("operators")</c>. Being authenticated is not enough. Outside Development, an application
    /// with neither does not start.
    /// </remarks>
    /// <returns>The group of the page and its data endpoints.</returns>
    /// <exception cref="InvalidOperationException"><c>AddPresenceApi</c> or <c>AddPresenceTracker</c> has not been called.</exception>
    public static RouteGroupBuilder MapPresencePage(this IEndpointRouteBuilder endpoints, string pattern = "/presence")
    {
        endpoints.Require<EventStreamSlots>("AddPresenceApi()");
        endpoints.Require<Tracker>("AddPresenceTracker()");
        var page = endpoints.MapGroup(pattern).ExcludeFromDescription();
        page.MapGet("/", (HttpContext context) => Send(context, "page.html", "text/html; charset=utf-8"));
        foreach (var script in (string[])["page.js", "dom.js", "http.js", "key-prompt.js"])
            page.MapGet($"/{script}", (HttpContext context) => Send(context, script, "text/javascript; charset=utf-8"));
        page.MapGet("/page.css", (HttpContext context) => Send(context, "page.css", "text/css; charset=utf-8"));

        var access = ActivatorUtilities.CreateInstance<PageAccess>(endpoints.ServiceProvider);
        var data = page.MapGroup("/data")
            .WithMetadata(ApiRequest.AdminPageMetadata, new BackendEndpoint())
            .AddEndpointFilter(ApiFilters.ReportProblemsAsync)
            .AddEndpointFilter(ApiFilters.RejectExpiredToken)
            .AddEndpointFilter(access);
        UnknownInputFilter.AddTo(OriginCheck.Guard(data));
        data.MapGet("topics", TopicListEndpoint.GetAsync).AddEndpointFilter(ApiFilters.RequireReady).WithName($"{pattern} ListTopics");
        data.MapGet("nodes", NodeEndpoints.GetAsync).WithName($"{pattern} ListNodes");
        var operators = PresenceApiEndpoints.MapOperatorRoutes(data, PresenceListEndpoint.Get, namePrefix: $"{pattern} ");
        operators.MapGet("connections", ConnectionEndpoints.InspectAsync).WithName($"{pattern} InspectPresenceUser");
        return page;
    }

    /// <summary>Sets the security and caching headers for a file of this page, or of the standalone server's own page.</summary>
    internal static void SetHeaders(IHeaderDictionary headers, bool hasImages)
    {
        // No inline code, other origins or framing, so a name that was rendered as markup by mistake could still not run.
        headers.ContentSecurityPolicy =
            $"default-src 'none'; script-src 'self'; style-src 'self'; {(hasImages ? "img-src 'self'; " : "")}connect-src 'self'; "
            + "base-uri 'none'; form-action 'self'; frame-ancestors 'none'";
        headers.XContentTypeOptions = "nosniff";
        headers["Referrer-Policy"] = "no-referrer";

        // Browsers revalidate each file, so they never mix old and new files after an upgrade.
        headers.CacheControl = "no-cache";
    }

    private static IResult Send(HttpContext context, string resource, string contentType)
    {
        // The page's relative URLs need a trailing slash. The redirect is relative too, because a proxy may have removed a prefix.
        if (resource == "page.html" && (context.Request.PathBase + context.Request.Path).Value?.Split('/')[^1] is { Length: > 0 } last)
        {
            return TypedResults.Redirect($"./{Uri.EscapeDataString(last)}/{context.Request.QueryString}");
        }

        SetHeaders(context.Response.Headers, hasImages: false);
        return TypedResults.Stream(typeof(PresencePageEndpoints).Assembly.GetManifestResourceStream(resource)!, contentType);
    }
}
