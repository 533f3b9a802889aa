using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using PresenceTracker.Configuration;
using PresenceTracker.Host.Settings;
using PresenceTracker.SignalR.Cookies;

namespace PresenceTracker.Host.Http;

/// <summary>
/// Rejects writes and connections from origins that are not allowed. CORS is not enough, because browsers send a plain-text <c>POST</c> and
/// open a WebSocket without a preflight. Requests without an Origin header do not come from a web page, and are allowed.
/// </summary>
internal sealed partial class OriginMiddleware(RequestDelegate next, HostSettings settings, ILogger<OriginMiddleware> logger)
{
    // Bounds the log and the set below, because a client can send any number of origins.
    private const int LoggedMax = 10;

    private readonly ConcurrentDictionary<string, bool> _logged = new(StringComparer.OrdinalIgnoreCase);

    /// <returns>The origin as a browser sends it; null if the text is not an origin.</returns>
    public static string? Normalize(string text)
    {
        text = PlainText.Unquoted(text);
        if (HostSettings.HttpUrlOf(text) is { AbsolutePath: "/" } url)
            return new UriBuilder(url.Scheme, url.IdnHost, url.Port).Uri.GetLeftPart(UriPartial.Authority);

        return AppOrigin().Match(text) is { Success: true } match ? match.Groups["origin"].Value : null;
    }

    public Task InvokeAsync(HttpContext context) =>
        IsGuarded(context.Request) && RequestOrigin.ForeignOf(context.Request) is { } origin && !Allows(origin, context.Request)
            ? RejectAsync(context, origin)
            : next(context);

    // Only AllowedHosts protects a server without credentials from DNS rebinding, and it does not check a forwarded host.
    private bool Allows(string origin, HttpRequest request) =>
        settings.AllowsOrigin(origin) || (settings is not { ApiKey: null, Tokens: null } && RequestOrigin.IsForwarded(origin, request));

    private Task RejectAsync(HttpContext context, string origin)
    {
        // Also log it, because a browser does not show a page why its WebSocket was rejected.
        if (_logged.Count < LoggedMax && _logged.TryAdd(origin, true))
        {
            LogRejected(Diagnostics.LogText.Escape(origin), HostOption.AllowedOrigins.Argument);
        }

        var reason = $"Cross-origin requests from this site are not allowed. Add the origin to {HostOption.AllowedOrigins.Argument}.";
        return HostProblems.Of(StatusCodes.Status403Forbidden, PresenceErrorCode.Forbidden, reason).ExecuteAsync(context);
    }

    private static bool IsGuarded(HttpRequest request) =>
        request.Path.StartsWithSegments("/hubs", StringComparison.OrdinalIgnoreCase)
        || request.Path.StartsWithSegments("/socket", StringComparison.OrdinalIgnoreCase)
        || request.Path.StartsWithSegments("/realtime", StringComparison.OrdinalIgnoreCase)
        || !(HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method) || HttpMethods.IsOptions(request.Method));

    // Web views have their own schemes, and hosts that Uri rejects, such as app://-. A page loaded from a file sends file:// or null.
    [GeneratedRegex(@"^(?<origin>null|file://|(?!https?:|wss?:)[a-z][a-z0-9+.-]*://[\w.-]+(:\d+)?)/?$", RegexOptions.IgnoreCase)]
    private static partial Regex AppOrigin();

    [LoggerMessage(4305, LogLevel.Warning, "Rejected a cross-origin request from {Site}. If this is your site, add it to {Option}")]
    private partial void LogRejected(string site, string option);
}
