using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using PresenceTracker.Host.Tokens;
using PresenceTracker.SignalR.Http.Bulk;

namespace PresenceTracker.Host.Http;

/// <summary>
/// Rejects oversized URLs and headers with a response that names the limit. Kestrel's own rejections have no body, so its limits are
/// raised above these. A user token has a separate allowance, because one that lists the user's groups can exceed the URL limit.
/// </summary>
internal sealed class RequestLimitsMiddleware(RequestDelegate next)
{
    private const int TargetBytesMax = 8 * 1024;
    private const int HeaderBytesMax = 32 * 1024;
    private const int HeadersMax = 100;
    private const int KestrelBytesMax = 256 * 1024;
    private const int KestrelHeadersMax = 1_000;

    public static void RaiseKestrelLimits(KestrelServerOptions kestrel)
    {
        kestrel.Limits.MaxRequestLineSize = KestrelBytesMax;
        kestrel.Limits.MaxRequestHeadersTotalSize = KestrelBytesMax;
        kestrel.Limits.MaxRequestHeaderCount = KestrelHeadersMax;
        kestrel.Limits.Http2.MaxRequestHeaderFieldSize = HeaderBytesMax + TokenValidator.TokenLengthMax;

        // The decompression middleware applies this limit too. It is above that of a bulk request, whose error names the limit.
        kestrel.Limits.MaxRequestBodySize = BulkText.Limit.BytesMax + KestrelBytesMax;
    }

    public Task InvokeAsync(HttpContext context)
    {
        var target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget.Length;
        if (Exceeds(context, target, TargetBytesMax))
        {
            var allowed = $"at most {TargetBytesMax} bytes of path and query";
            return RejectAsync(context, StatusCodes.Status414UriTooLong, "target", $"{target} bytes", allowed);
        }

        var headers = context.Request.Headers;
        var bytes = 0;
        foreach (var (name, values) in headers)
        {
            foreach (var text in values)
                bytes += name.Length + (text?.Length ?? 0) + ": \r\n".Length;
        }

        if (Exceeds(context, bytes, HeaderBytesMax) || headers.Count > HeadersMax)
        {
            var (value, allowed) = ($"{headers.Count} with {bytes} bytes", $"at most {HeadersMax} with {HeaderBytesMax} bytes");
            return RejectAsync(context, StatusCodes.Status431RequestHeaderFieldsTooLarge, "headers", value, allowed);
        }

        return next(context);
    }

    // The first comparison saves ordinary requests the search for a token.
    private static bool Exceeds(HttpContext context, int bytes, int limit) => bytes > limit && bytes > limit + TokenAllowance(context);

    private static int TokenAllowance(HttpContext context) =>
        Math.Min(RequestCredentials.Of(context.Request).Sum(credential => credential.Length), TokenValidator.TokenLengthMax);

    private static Task RejectAsync(HttpContext context, int status, string limit, string value, string allowed)
    {
        var detail = $"Limit exceeded for {limit}: {value}. Allowed: {allowed}. A token can add {TokenValidator.TokenLengthMax} bytes.";
        KeyValuePair<string, object?>[] fields = [new("limit", limit), new("value", value), new("allowed", allowed), new("option", "none")];
        return HostProblems.Of(status, PresenceErrorCode.TooLarge, detail, fields).ExecuteAsync(context);
    }
}
