using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Authentication.Cookies;

namespace PresenceTracker.SignalR.Cookies;

/// <summary>A hash of an authentication cookie. It differs between the browsers of a user, and changes with each renewal.</summary>
internal readonly record struct CookieId(UInt128 Hash)
{
    public static CookieId OfRequest(HttpContext context, CookieAuthenticationOptions scheme) =>
        Of(scheme.CookieManager.GetRequestCookie(context, scheme.Cookie.Name!));

    /// <summary>The cookie that the browser has after this response.</summary>
    public static CookieId AfterResponse(HttpContext context, CookieAuthenticationOptions scheme)
    {
        var headers = context.Response.Headers.SetCookie;
        if (headers.Count == 0)
            return OfRequest(context, scheme);

        // A large cookie is split into chunks, which the framework can only join from a request.
        var next = new DefaultHttpContext();
        next.Request.Headers.Cookie = string.Join("; ", headers.Select(header => header?.Split(';')[0]));
        return new ChunkingCookieManager().GetRequestCookie(next, scheme.Cookie.Name!) is { } value
            ? Of(value)
            : OfRequest(context, scheme);
    }

    private static CookieId Of(string? value) =>
        new(BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(value ?? ""))));
}
