using System.IO.Compression;
using Microsoft.AspNetCore.ResponseCompression;

namespace PresenceTracker.Host.Http;

/// <summary>Compresses the server's scripts, and lets the pages of allowed origins import them.</summary>
internal static class ClientScripts
{
    public static void AddTo(IServiceCollection services) =>
        services
            .AddResponseCompression(compression =>
            {
                // At a level that is fast enough for each request, Brotli's output is larger.
                compression.Providers.Add<GzipCompressionProvider>();
                compression.MimeTypes = ["text/javascript"];
                compression.EnableForHttps = true;
            })
            .Configure<GzipCompressionProviderOptions>(gzip => gzip.Level = CompressionLevel.Optimal);

    // Only for these public files, because the compressed size of another response could reveal a secret in it.
    public static void UseIn(IApplicationBuilder app) => app.UseWhen(IsForScript, scripts => scripts.UseCors().UseResponseCompression());

    private static bool IsForScript(HttpContext context) =>
        context.Request.Path.StartsWithSegments("/lib", StringComparison.OrdinalIgnoreCase)
        || context.Request.Path.StartsWithSegments("/js", StringComparison.OrdinalIgnoreCase);
}
