using System.Reflection;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.Diagnostics;
using PresenceTracker.SignalR.Http.Routing;

namespace PresenceTracker.SignalR.Http.Input;

/// <summary>
/// Compares a request's query with the parameters of its route's handler. An unknown or contradictory parameter is rejected in a write
/// and in a <see cref="FilteredRead"/>. Other reads log it. Each route has its own instance. Thread-safe.
/// </summary>
internal sealed partial class UnknownInputFilter
{
    // The cache buster of jQuery and others.
    private const string CacheBuster = "_";

    private readonly Dictionary<string, ParameterInfo> _parameters;
    private readonly string _parameterNames;
    private readonly ICollection<string> _applicationNames;
    private readonly ILogger _logger;
    private LogThrottle? _throttle;

    private UnknownInputFilter(EndpointFilterFactoryContext route)
    {
        var parameters = Array.FindAll(route.MethodInfo.GetParameters(), IsFromUrl);
        _parameters = parameters.ToDictionary(own => own.Name!, StringComparer.OrdinalIgnoreCase);
        _parameterNames = parameters is [] ? "none" : string.Join(", ", parameters.Select(own => own.Name));
        _applicationNames = route.ApplicationServices.GetRequiredService<IOptions<PresenceApiOptions>>().Value.AllowedQueryParameters;
        _logger = route.ApplicationServices.GetRequiredService<ILogger<UnknownInputFilter>>();

        static bool IsFromUrl(ParameterInfo own) =>
            own.ParameterType == typeof(string) || own.ParameterType == typeof(string[]) || own.ParameterType == typeof(PathName);
    }

    /// <summary>Call it after adding the filters that check credentials, so that a caller without them gets 401 first.</summary>
    public static RouteGroupBuilder AddTo(RouteGroupBuilder routes) =>
        routes.AddEndpointFilterFactory(
            (route, next) =>
            {
                var filter = new UnknownInputFilter(route);
                return call => filter.InvokeAsync(call, next);
            }
        );

    /// <summary>For a route that applies more widely without a parameter, so that one in the body must not go unnoticed.</summary>
    public static async ValueTask<object?> RejectBodyAsync(EndpointFilterInvocationContext call, EndpointFilterDelegate next)
    {
        if (await HasBodyAsync(call.HttpContext).ConfigureAwait(false))
            Refusal.Invalid("This route does not accept a body. Send its parameters in the query.").Throw();
        return await next(call).ConfigureAwait(false);
    }

    // A chunked body can be empty, and the application's middleware may have read it already.
    private static async ValueTask<bool> HasBodyAsync(HttpContext http) =>
        http.Request switch
        {
            { ContentLength: { } length } => length > 0,
            _ when http.Features.Get<IFormFeature>()?.Form?.Count > 0 => true,
            { Body: { CanSeek: true, Position: > 0 } } => true,
            _ => await http.Request.Body.ReadAsync(new byte[1], http.RequestAborted).ConfigureAwait(false) > 0,
        };

    private ValueTask<object?> InvokeAsync(EndpointFilterInvocationContext call, EndpointFilterDelegate next)
    {
        var http = call.HttpContext;
        var isFiltered = http.GetEndpoint()?.Metadata.GetMetadata<FilteredRead>() is not null;
        if (HttpMethods.IsGet(http.Request.Method) && !isFiltered)
        {
            if (http.Request.Query.Keys.Any(name => IsUnknown(name, http)))
                Warn(http);
            return next(call);
        }

        // Not thrown, which would record the error for operators. An unknown name can be a secret, as in ?TOKEN.
        return FindError(call) is { } error ? new(Refusal.Invalid(error).ToProblem(http.Response)) : next(call);
    }

    private string? FindError(EndpointFilterInvocationContext call)
    {
        foreach (var (name, values) in call.HttpContext.Request.Query)
        {
            if (IsUnknown(name, call.HttpContext))
                return $"Unknown query parameter '{Excerpt.Of(name)}'. The parameters of this route are: {_parameterNames}.";

            // PathNamesMiddleware has removed equal repetitions.
            if (!_parameters.TryGetValue(name, out var own) || own.ParameterType == typeof(string[]))
                continue;
            if (values.Count > 1 || DiffersFromPath(call, own))
                return $"The parameter '{own.Name}' has more than one value. Send one request for each value.";
        }

        return null;
    }

    private bool IsUnknown(string name, HttpContext http) =>
        !_parameters.ContainsKey(name)
        && name != CacheBuster
        && !ApiKey.IsQueryParameter(name)
        && !_applicationNames.Contains(name)
        && http.GetEndpoint()?.Metadata.GetMetadata<ToleratedParameters>()?.Names.Contains(name, StringComparer.OrdinalIgnoreCase) != true;

    // With the placeholder, the path's name comes from the query, but middleware may have replaced it by now.
    private static bool DiffersFromPath(EndpointFilterInvocationContext call, ParameterInfo own) =>
        call.Arguments[own.Position] is PathName name
        && name.Value != call.HttpContext.Request.Query[own.Name!].ToString()
        && !RawPath.Split(RawPath.Of(call.HttpContext)).Contains(RawPath.Placeholder);

    private void Warn(HttpContext http)
    {
        var clock = new ApiRequest(http).Tracker.SystemClock;
        if (LazyInitializer.EnsureInitialized(ref _throttle, () => new LogThrottle(clock)).ShouldLog(subject: ""))
            LogIgnored((http.GetEndpoint() as RouteEndpoint)?.RoutePattern.RawText, _parameterNames);
    }

    [LoggerMessage(
        4002,
        LogLevel.Warning,
        "The HTTP API ignored an unknown query parameter of GET {Route}. The parameters of this route are: {Parameters}. "
            + "This is logged at most once in ten minutes"
    )]
    private partial void LogIgnored(string? route, string parameters);
}

/// <summary>Endpoint metadata: query parameters that a route accepts, although they cannot affect its result.</summary>
internal sealed record ToleratedParameters(params string[] Names);

/// <summary>Endpoint metadata: a read whose parameters narrow its result, so that ignoring a misspelled one would return more.</summary>
internal sealed record FilteredRead;
