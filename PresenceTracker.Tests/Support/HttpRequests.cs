using System.Net.Sockets;

namespace PresenceTracker.Tests.Support;

/// <summary>Sends HTTP requests that <see cref="HttpClient"/> would normalize or reject.</summary>
internal static class RawHttp
{
    /// <summary>A bulk body of long strings, which the server skips quickly.</summary>
    public static byte[] InvalidItems(int bytes)
    {
        var body = new byte[bytes];
        body.AsSpan().Fill((byte)'x');
        for (var start = 0; start + 10_000 <= bytes; start += 10_000)
            body[start] = body[start + 9_999] = (byte)'"';
        body[bytes - (bytes % 10_000 is 0 ? 10_000 : bytes % 10_000)] = (byte)'"';
        return body;
    }

    /// <summary>Sends one request on a new connection.</summary>
    /// <returns>The complete response, including the status line and headers.</returns>
    public static Task<string> SendAsync(Uri url, string method, string target, string body = "", params string[] headers) =>
        SendAsync(url, method, target, body, () => Task.FromResult(""), headers);

    /// <param name="next">Returns the rest of the body. It is called after the first part has been sent.</param>
    public static async Task<string> SendAsync(
        Uri url,
        string method,
        string target,
        string body,
        Func<Task<string>> next,
        params string[] headers
    )
    {
        string[] all = headers.Any(header => header.StartsWith("Transfer-Encoding", StringComparison.Ordinal))
            ? headers
            : [.. headers, $"Content-Length: {Encoding.UTF8.GetByteCount(body)}"];
        using var client = new TcpClient();
        await client.ConnectAsync(url.Host, url.Port);
        await using var stream = client.GetStream();
        await stream.WriteAsync(
            Encoding.UTF8.GetBytes(
                $"{method} {target} HTTP/1.1\r\nHost: {url.Authority}\r\n{string.Join("\r\n", all)}\r\nConnection: close\r\n\r\n{body}"
            )
        );
        await stream.WriteAsync(Encoding.UTF8.GetBytes(await next()));
        using var reader = new StreamReader(stream);
        return await reader.ReadToEndAsync().InTime();
    }
}

/// <summary>Asserts that a response is a problem details document without a stack trace.</summary>
internal static class Problem
{
    public static async Task<JsonObject> AssertAsync(HttpResponseMessage response, HttpStatusCode status)
    {
        var text = await response.Content.ReadAsStringAsync();
        Assert.True(status == response.StatusCode, $"expected {status}, seen {response.StatusCode}: {text}");
        Assert.Equal("application/problem+json", response.Content.Headers.ContentType?.MediaType);
        var problem = JsonNode.Parse(text)!.AsObject();
        Assert.Equal((int)status, (int)problem["status"]!);
        Assert.False(string.IsNullOrEmpty((string?)problem["title"]));
        Assert.DoesNotContain("   at ", text, StringComparison.Ordinal);
        return problem;
    }
}
