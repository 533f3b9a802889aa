using System.Reflection;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Http;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Access;

/// <summary>Fails the startup, before the server listens, if the mapped endpoints lack an access rule.</summary>
internal sealed class AccessStartupCheck(IServiceProvider services) : IStartupFilter
{
    // Building the endpoints takes time, so each check reads them last.
    private IReadOnlyList<Endpoint> Endpoints => field ??= services.GetService<EndpointDataSource>()?.Endpoints ?? [];

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) =>
        app =>
        {
            next(app);

            // A build tool that reads the routes has no secrets, and serves no requests.
            if (DesignTime.IsActive)
                return;

            // A startup filter cannot be asynchronous, and ASP.NET Core's provider has its schemes in memory.
            var reading = services.GetRequiredService<DefaultRules>().ForAsync(Trust.None);
            var rules = reading.IsCompletedSuccessfully ? reading.Result : null;
            string?[] errors =
            [
                ApplicationAuthorizer.FindUnusedRules(services),
                FindMissingKey(),
                rules is null ? null : FindMissingTopics(rules),
                FindDirectAuthorizerCall(),
                FindSecondUserId(),
            ];
            if (errors.Any(error => error is not null))
                throw new InvalidOperationException(string.Join(Environment.NewLine, errors.OfType<string>()));
        };

    private static bool ServesBackends(Endpoint endpoint) => endpoint.Metadata.GetMetadata<BackendEndpoint>() is not null;

    private static string? RouteOf(Endpoint endpoint) => (endpoint as RouteEndpoint)?.RoutePattern.RawText ?? endpoint.DisplayName;

    private static bool ServesClients(Endpoint endpoint) =>
        !ServesBackends(endpoint) && endpoint.Metadata.GetMetadata<ClientEndpointAttribute>() is not null;

    private string? FindMissingKey() =>
        services.GetRequiredService<IOptions<PresenceApiOptions>>().Value.ApiKey is null
        && !BackendAccess.MayOmitKey(services, endpoint: null)
        && Endpoints.FirstOrDefault(each => ServesBackends(each) && !BackendAccess.RequiresRoleOrPolicy(each)) is { } open
            ? $"The presence route {RouteOf(open)} is for backends, but PresenceApiOptions.ApiKey is not set. Check that the key's secret "
                + "is deployed, and set it with AddPresenceApi(api => api.ApiKey = builder.Configuration[\"PresenceApiKey\"]). "
                + "Or require a named policy on the route, with RequireAuthorization(\"backends\"). "
                + "If only your backends can reach the route, set api.AllowBackendsWithoutKey = true."
            : null;

    private string? FindMissingTopics(DefaultRules rules)
    {
        if (
            !rules.NeedsTopics
            || rules.Options is not { Topics: [], PublicTopics: [], AllowsStatus: false }
            || ApplicationAuthorizer.MayHaveAccessRules(services)
            || Endpoints.Where(ServesClients).Select(RouteOf).MinBy(route => route?.Length) is not { } closed
        )
            return null;

        return $"Clients of the presence route {closed} can use no topic. Name their topics, as in "
            + "AddPresence(options => options.AllowTopics(\"ticket:*\")), or register an authorizer that overrides MayAccessTopicAsync."
            + (
                rules is { HasApiKey: true, HasUsers: false }
                    ? " The application has an API key but no authentication, so also set options.AllowAnonymous = true. "
                        + "If the route is for backends, call RequirePresenceApiKey() on it instead."
                    : ""
            );
    }

    private string? FindDirectAuthorizerCall()
    {
        var namesTopics = services.GetRequiredService<IOptions<PresenceHubOptions>>().Value.Topics is not [];
        if (!namesTopics || Endpoints.FirstOrDefault(TakesAuthorizer) is not { } route)
            return null;

        return $"The route {RouteOf(route)} calls IPresenceAuthorizer itself, which ignores AllowTopics and can serve any user's topic. "
            + "Remove that parameter, and check access with await httpContext.MayReadPresenceTopicAsync(topic).";

        static bool TakesAuthorizer(Endpoint endpoint)
        {
            var parameters = endpoint.Metadata.GetMetadata<MethodInfo>()?.GetParameters() ?? [];
            return Array.Exists(parameters, parameter => parameter.ParameterType == typeof(IPresenceAuthorizer));
        }
    }

    private string? FindSecondUserId() =>
        services.GetService<IUserIdProvider>() is { } provider and not (PresenceUserIdProvider or DefaultUserIdProvider)
        && (
            services.GetRequiredService<IOptions<PresenceHubOptions>>().Value.HasUserIdSelector
            || PresenceEndpoints.Of(services).HasUsersOutsideHubs
        )
            ? $"The IUserIdProvider {provider.GetType().Name} applies only to hubs, so a user can have another ID on sockets, HTTP and "
                + "Blazor, where bans and kicks would miss them. Remove the provider, and choose the ID with "
                + "AddPresence(options => options.UseUserId(user => user.FindFirst(\"your-claim\")?.Value))."
            : null;
}
