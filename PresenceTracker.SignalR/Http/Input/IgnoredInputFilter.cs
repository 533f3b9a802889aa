using System.Net;
using System.Reflection;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http.Metadata;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.SignalR.Http;

/// <summary>
/// Compares a request with the parameters of its route's handler. It rejects a write that would ignore one of the
/// <see cref="ScopeParameters"/>, and logs anything else that is ignored. It never acts on such a part, because the application's
/// middleware may not have checked it. Each route has its own instance. Thread-safe.
/// </summary>
internal sealed partial class IgnoredInputFilter
{
    // Callers choose the names, so further ones share a single warning.
    private const int DistinctWarningsMax = 10;
    private const int NamesPerWarningMax = 10;

    private readonly Dictionary<string, ParameterInfo> _parameters;
    private readonly ParameterInfo[] _scope;
    private readonly bool _isBan;
    private readonly ILogger _logger;
    private readonly HashSet<string> _warnings = [];
    private LogThrottle? _throttle;

    private IgnoredInputFilter(EndpointFilterFactoryContext route)
    {
        _parameters = route.MethodInfo.GetParameters().Where(IsFromUrl).ToDictionary(own => own.Name!, StringComparer.OrdinalIgnoreCase);
        _scope = [.. _parameters.Values.Where(own => ScopeParameters.Contains(own.Name!))];
        _isBan = route.MethodInfo.DeclaringType == typeof(BanEndpoints);
        _logger = route.ApplicationServices.GetRequiredService<ILogger<IgnoredInputFilter>>();

        static bool IsFromUrl(ParameterInfo own) =>
            own.ParameterType == typeof(string) || own.ParameterType == typeof(string[]) || own.ParameterType == typeof(PathName);
    }

    /// <summary>Call it after adding the filters that check credentials, so that the body of a rejected caller is not read.</summary>
    public static RouteGroupBuilder AddTo(RouteGroupBuilder routes) =>
        routes.AddEndpointFilterFactory(
            (route, next) =>
            {
                var filter = new IgnoredInputFilter(route);
                return call => filter.InvokeAsync(call, next);
            }
        );

    private async ValueTask<object?> InvokeAsync(EndpointFilterInvocationContext call, EndpointFilterDelegate next)
    {
        var http = call.HttpContext;
        var scope = HttpMethods.IsGet(http.Request.Method) ? [] : _scope;
        HashSet<string>? flags = null;
        List<string>? ignored = null;
        foreach (var (name, values) in http.Request.Query)
        {
            if (!_parameters.TryGetValue(name, out var own))
            {
                foreach (var value in values)
                {
                    if (value is not "" || (flags ??= FlagsOf(http.Request.QueryString)).Contains(name))
                        RejectIfMeantForAbsent(call, scope, new(name, value ?? ""), "the query");
                }
            }
            else if (values.Count > 1 && scope.Contains(own) && !IsOverriddenByPath(call, own))
            {
                // PathNamesMiddleware has removed equal repetitions.
                Refusal.Invalid($"The parameter '{own.Name}' is repeated. Send one request for each value.").Throw();
            }

            if (own is null ? !ApiKey.IsQueryParameter(name) : IsOverriddenByPath(call, own))
                (ignored ??= []).Add(Describe(name, values.ToString()));
        }

        var isBodyUnread = UnreadBody.MayExist(http) && http.GetEndpoint()!.Metadata.GetMetadata<IAcceptsMetadata>() is null;
        if (isBodyUnread && (scope is [] ? http.Request.ContentLength > 0 : await CheckBodyAsync(call).ConfigureAwait(false)))
            (ignored ??= []).Add("the body");
        if (ignored is not null)
            Warn(http, string.Join(", ", ignored.Distinct().Take(NamesPerWarningMax)));
        return await next(call).ConfigureAwait(false);
    }

    /// <returns>Whether the body has a field that is not also in the URL.</returns>
    private async Task<bool> CheckBodyAsync(EndpointFilterInvocationContext call)
    {
        var hasIgnoredField = false;
        foreach (var field in await UnreadBody.ReadFieldsAsync(call.HttpContext).ConfigureAwait(false))
        {
            var (name, value, isIncidental) = field;
            if (!isIncidental && _parameters.TryGetValue(name, out var own) && call.Arguments[own.Position] is { } used)
            {
                // Some clients send each parameter in both places. An application's filter may have replaced the argument.
                if (value == $"{used}" || value == call.HttpContext.Request.Query[name])
                    continue;

                // A client may send the meta, whose own topic or key says nothing about the presence that the path names.
                if (_scope.Contains(own) && used is not PathName)
                    Refusal.Invalid($"The field '{name}' in the body differs from the URL. This route reads only the URL.").Throw();
            }

            RejectIfMeantForAbsent(call, _scope, field, "the body");
            hasIgnoredField = true;
        }

        return hasIgnoredField;
    }

    private void RejectIfMeantForAbsent(EndpointFilterInvocationContext call, ParameterInfo[] scope, InputField field, string place)
    {
        // A route with names in its path concerns one presence.
        var isSearch = HttpMethods.IsDelete(call.HttpContext.Request.Method) && scope.All(own => own.ParameterType != typeof(PathName));
        foreach (var own in scope)
        {
            if (call.Arguments[own.Position] is not null || !ScopeParameters.IsMeantAs(own.Name!, field.Name, field.Value, isSearch))
                continue;

            // A query or a form nests its fields as in project[topic].
            var names = field.Name.Split('[', ']', '.');
            var isIncidental =
                field.IsIncidental
                || !(names.Any(ScopeParameters.IsFilter) || ScopeParameters.IsMeantAs(own.Name!, names[0], field.Value, isSearch));

            // Without the parameter, a search or a ban applies everywhere. So even {"presence":{"topic":"a"}} or {"topics":[]} counts.
            if (!isIncidental || isSearch || _isBan)
            {
                var sent = $"'{Excerpt.Of(field.Name)}' in {place}";
                Refusal.Invalid($"This route does not read {sent}. Use the query parameter '{own.Name}', or remove it.").Throw();
            }
        }
    }

    // As in ?hidden, which means hidden=true. The parsed query has the same empty value as for ?hidden=.
    private static HashSet<string> FlagsOf(QueryString query) =>
        new(
            $"{query}".TrimStart('?').Split('&').Where(pair => !pair.Contains('=')).Select(pair => WebUtility.UrlDecode(pair)),
            StringComparer.OrdinalIgnoreCase
        );

    // The query has a name of the path only if the path has the placeholder, which middleware may have replaced by now.
    private static bool IsOverriddenByPath(EndpointFilterInvocationContext call, ParameterInfo own) =>
        call.Arguments[own.Position] is PathName name
        && name.Value != call.HttpContext.Request.Query[own.Name!].ToString()
        && !RawPath.Split(RawPath.Of(call.HttpContext)).Contains(RawPath.Placeholder);

    // A name without a value can be a secret itself, as in ?TOKEN, also with Base64 padding.
    private static string Describe(string name, string value) =>
        value.Trim('=', ',').Length > 0 && PlainName().IsMatch(name) ? $"'{name}'" : "a query parameter";

    private void Warn(HttpContext http, string parts)
    {
        var request = new ApiRequest(http);
        lock (_warnings)
        {
            if (_warnings.Count < DistinctWarningsMax)
                _warnings.Add(parts);
            _throttle ??= new(request.Tracker.SystemClock);
            if (!_throttle.ShouldLog(_warnings.Contains(parts) ? parts : ""))
                return;
        }

        var route = (http.GetEndpoint() as RouteEndpoint)?.RoutePattern.RawText;
        LogIgnored(parts, http.Request.Method, route, _parameters.Count == 0 ? "none" : string.Join(", ", _parameters.Keys));
    }

    [GeneratedRegex(@"^[A-Za-z_][A-Za-z0-9_.\[\]-]{0,29}\z")]
    private static partial Regex PlainName();

    [LoggerMessage(
        4002,
        LogLevel.Warning,
        "The HTTP API ignored {Parts} of {Method} {Route}. The route's parameters are: {Parameters}. "
            + "This is logged at most once in ten minutes"
    )]
    private partial void LogIgnored(string parts, string method, string? route, string parameters);
}
