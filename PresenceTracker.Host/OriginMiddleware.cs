using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using PresenceTracker.Configuration;

namespace PresenceTracker.Host;

/// <summary>
/// Lets pages of other sites neither write nor connect. A browser sends a <c>POST</c> of text and opens a WebSocket for whatever page asks
/// for it, to whatever the machine reaches; it names the page's site as the origin, which programs other than browsers do not do.
/// </summary>
internal sealed partial class OriginMiddleware(RequestDelegate next, HostSettings settings, ILogger<OriginMiddleware> logger)
{
    // Strangers can name as many as they like.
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

    public Task InvokeAsync(HttpContext context)
    {
        var origin = context.Request.Headers.Origin.ToString();
        return origin.Length == 0 || !IsGuarded(context.Request) || IsOwn(origin, context.Request) || settings.AllowsOrigin(origin)
            ? next(context)
            : RefuseAsync(context, origin);
    }

    private Task RefuseAsync(HttpContext context, string origin)
    {
        // Here too: a browser does not tell a page why its WebSocket was refused.
        if (_logged.Count < LoggedMax && _logged.TryAdd(origin, true))
        {
            Refused(Diagnostics.LogText.Escape(origin), HostOption.AllowedOrigins.Argument);
        }

        return HostProblems
            .Of(
                StatusCodes.Status403Forbidden,
                PresenceErrorCode.Forbidden,
                $"Cross-origin requests from this site are not allowed. Add the origin to {HostOption.AllowedOrigins.Argument}."
            )
            .ExecuteAsync(context);
    }

    private static bool IsGuarded(HttpRequest request) =>
        request.Path.StartsWithSegments("/hubs", StringComparison.OrdinalIgnoreCase)
        || request.Path.StartsWithSegments("/socket", StringComparison.OrdinalIgnoreCase)
        || request.Path.StartsWithSegments("/realtime", StringComparison.OrdinalIgnoreCase)
        || !(HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method) || HttpMethods.IsOptions(request.Method));

    private static bool IsOwn(string origin, HttpRequest request) =>
        Uri.TryCreate(origin, UriKind.Absolute, out var site)
        && Uri.TryCreate($"{request.Scheme}://{request.Host}", UriKind.Absolute, out var own)
        && site.GetLeftPart(UriPartial.Authority).Equals(own.GetLeftPart(UriPartial.Authority), StringComparison.OrdinalIgnoreCase);

    // Web views have their own schemes, and hosts that Uri rejects, such as app://-. A page loaded from a file sends file:// or null.
    [GeneratedRegex(@"^(?<origin>null|file://|(?!https?:|wss?:)[a-z][a-z0-9+.-]*://[\w.-]+(:\d+)?)/?$", RegexOptions.IgnoreCase)]
    private static partial Regex AppOrigin();

    [LoggerMessage(4305, LogLevel.Warning, "Rejected a cross-origin request from {Site}. If this is your site, add it to {Option}")]
    private partial void Refused(string site, string option);
}
