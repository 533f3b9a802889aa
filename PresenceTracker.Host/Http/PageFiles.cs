namespace PresenceTracker.Host.Http;

/// <summary>Serves the page at <c>/</c> from the files in <c>wwwroot</c>.</summary>
internal static class PageFiles
{
    // No inline code, other origins or framing, so a name that was rendered as markup by mistake could still not run.
    private const string ContentSecurityPolicy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
        + "base-uri 'none'; form-action 'self'; frame-ancestors 'none'";

    public static void UsePage(this IApplicationBuilder app)
    {
        app.UseDefaultFiles();
        app.UseStaticFiles(new StaticFileOptions { OnPrepareResponse = file => SetHeaders(file.Context.Response.Headers) });
    }

    private static void SetHeaders(IHeaderDictionary headers)
    {
        headers.ContentSecurityPolicy = ContentSecurityPolicy;
        headers.XContentTypeOptions = "nosniff";
        headers["Referrer-Policy"] = "no-referrer";

        // Browsers revalidate each file, so they never mix old and new files after an upgrade.
        headers.CacheControl = "no-cache";
    }
}
