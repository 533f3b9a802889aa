using System.Net;
using System.Web;

namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>A browser hides the status of a rejected WebSocket, so this repeats the request with the method HEAD.</summary>
internal static class BrowserCredentialsCheck
{
    /// <returns>Whether the response has the status 401.</returns>
    public static async Task<bool> IsRejectedAsync(Uri hub, string? token, TimeSpan timeout)
    {
        var url = new UriBuilder(hub) { Scheme = hub.Scheme.Replace("ws", "http", StringComparison.Ordinal) };
        if (!string.IsNullOrEmpty(token))
            url.Query = $"{hub.Query}&access_token={Uri.EscapeDataString(token)}".TrimStart('?', '&');

        using var http = new HttpClient(new HttpClientHandler { AllowAutoRedirect = false }) { Timeout = timeout };

        // Many applications read the token from the URL only for WebSocket requests.
        var bearer = HttpUtility.ParseQueryString(url.Query)["access_token"];
        try
        {
            return await IsUnauthorizedAsync(http, url.Uri, bearer).ConfigureAwait(false);
        }
        catch (HttpRequestException) when (!string.IsNullOrEmpty(bearer))
        {
            // A CORS policy may have rejected the header.
            return await IsUnauthorizedAsync(http, url.Uri, bearer: null).ConfigureAwait(false);
        }
    }

    private static async Task<bool> IsUnauthorizedAsync(HttpClient http, Uri url, string? bearer)
    {
        using var request = new HttpRequestMessage(HttpMethod.Head, url);
        if (!string.IsNullOrEmpty(bearer))
            request.Headers.TryAddWithoutValidation("Authorization", $"Bearer {bearer}");

#if NET
        // A WebSocket also sends its cookies to another origin.
        request.Options.Set(new("WebAssemblyFetchOptions"), new Dictionary<string, object> { ["credentials"] = "include" });
#endif
        using var response = await http.SendAsync(request).ConfigureAwait(false);
        return response.StatusCode == HttpStatusCode.Unauthorized;
    }
}
