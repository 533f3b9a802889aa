using Microsoft.AspNetCore.Antiforgery;

namespace HelpDesk;

/// <summary>
/// Redirects a form from an earlier sign-in to the sign-in page. Its antiforgery token belongs to the user who loaded it, so Razor Pages
/// would respond with an empty 400.
/// </summary>
public sealed class OutdatedForms(RequestDelegate next, IAntiforgery antiforgery)
{
    public async Task InvokeAsync(HttpContext context)
    {
        var request = context.Request;
        if (!request.HasFormContentType || await antiforgery.IsRequestValidAsync(context))
        {
            await next(context);
            return;
        }

        var returnUrl = request.Path == "/sign-in" ? $"{request.Query["returnUrl"]}" : $"{request.Path}";
        var query = QueryString.Create("isOutdated", "true").Add("returnUrl", returnUrl).Add("id", $"{request.Form["id"]}");
        context.Response.Redirect($"/sign-in{query}");
    }
}
