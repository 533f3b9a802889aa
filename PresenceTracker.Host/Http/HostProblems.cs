using Microsoft.AspNetCore.Http.HttpResults;

namespace PresenceTracker.Host.Http;

/// <summary>Problem details, with an error code, for requests that the Host rejects before they reach an endpoint.</summary>
internal static class HostProblems
{
    public static ProblemHttpResult Of(
        int status,
        PresenceErrorCode code,
        string? detail,
        params IEnumerable<KeyValuePair<string, object?>> extensions
    ) => TypedResults.Problem(detail, statusCode: status, extensions: extensions.Prepend(new("code", code.ToString())));

    /// <summary>
    /// Gives exceptions and empty error responses a body. A WebSocket client does not read one, and the middleware would keep its state for
    /// as long as the socket is open.
    /// </summary>
    public static void UseIn(IApplicationBuilder app) =>
        app.UseWhen(
            context => !string.Equals(context.Request.Headers.Upgrade, "websocket", StringComparison.OrdinalIgnoreCase),
            http =>
                http.UseExceptionHandler(new ExceptionHandlerOptions { ExceptionHandler = WriteAsync })
                    .UseStatusCodePages(context => WriteAsync(context.HttpContext))
        );

    /// <summary>
    /// Writes the body for a response that has only a status. ASP.NET Core would write plain text for some Accept headers.
    /// </summary>
    private static Task WriteAsync(HttpContext context)
    {
        var status = context.Response.StatusCode;
        var (code, detail) = status switch
        {
            StatusCodes.Status404NotFound => (PresenceErrorCode.NotFound, "No such route. See /openapi/v1.json for the available routes."),
            StatusCodes.Status405MethodNotAllowed => (
                PresenceErrorCode.InvalidRequest,
                $"This route does not support {context.Request.Method}. Use {context.Response.Headers.Allow}."
            ),
            StatusCodes.Status401Unauthorized => (PresenceErrorCode.Unauthenticated, null),
            StatusCodes.Status403Forbidden => (PresenceErrorCode.Forbidden, null),
            StatusCodes.Status413PayloadTooLarge => (PresenceErrorCode.TooLarge, null),
            < StatusCodes.Status500InternalServerError => (PresenceErrorCode.InvalidRequest, null),
            _ => (PresenceErrorCode.InternalError, (string?)null),
        };
        return Of(status, code, detail).ExecuteAsync(context);
    }
}
