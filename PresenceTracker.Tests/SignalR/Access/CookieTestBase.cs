using Microsoft.AspNetCore.Builder;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>A <see cref="SignInApp"/>, and one browser's cookies.</summary>
public abstract class CookieTestBase : WebServerTest
{
    protected const string Negotiate = "POST /hubs/presence/negotiate";

    protected CookieContainer Cookies { get; set; } = new();

    private protected SignInApp App { get; set; } = null!;

    protected async Task StartAsync(
        SignInSetup setup = default,
        Action<IServiceCollection>? add = null,
        Action<WebApplication>? map = null
    ) => App = DisposeAfterTest(await SignInApp.StartAsync(setup, url: null, add, map));

    protected async Task SignInAsync() => Assert.Equal(HttpStatusCode.Redirect, (await SendAsync("POST /Account/Login")).StatusCode);

    protected async Task<bool> IsSignedInAsync() => (await SendAsync("GET /me")).IsSuccessStatusCode;

    /// <summary>Runs the action in the second half of a new cookie's lifetime, and then lets that lifetime pass.</summary>
    protected async Task<bool> ExtendsSignInAsync(Func<Task> action)
    {
        App.Advance(9);
        await action().InTime();
        App.Advance(9);
        return await IsSignedInAsync();
    }

    /// <returns>The response, as soon as it has headers. Redirects are not followed.</returns>
    protected async Task<HttpResponseMessage> SendAsync(string methodAndPath, string? body = null)
    {
        var handler = InMemoryServers.HandlerFor(App.Url);
        (handler as HttpClientHandler)?.AllowAutoRedirect = false;
        using var http = new HttpClient(handler);
        using var request = new HttpRequestMessage(new(methodAndPath.Split(' ')[0]), new Uri(App.Url, methodAndPath.Split(' ')[1]));
        request.Content = body is null ? null : new StringContent(body);
        request.Headers.TryAddWithoutValidation("Cookie", Cookies.GetCookieHeader(App.Url));
        var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead).InTime();
        foreach (var cookie in response.Headers.TryGetValues("Set-Cookie", out var cookies) ? cookies : [])
            Cookies.SetCookies(App.Url, cookie);
        if (response.Content.Headers.ContentType?.MediaType == "text/event-stream")
            response.Dispose();
        else
            await response.Content.LoadIntoBufferAsync().InTime();
        return response;
    }

    protected async Task<string> ReadAsync(string methodAndPath) => await (await SendAsync(methodAndPath)).Content.ReadAsStringAsync();

    /// <returns>The path of a long-polling hub connection that has completed its handshake. No poll is waiting.</returns>
    protected async Task<string> OpenPollingAsync()
    {
        var path = $"/hubs/presence?id={JsonNode.Parse(await ReadAsync(Negotiate))!["connectionId"]}";
        await SendAsync($"GET {path}");
        await PostAsync(path, """{"protocol":"json","version":1}""");
        await SendAsync($"GET {path}");
        return path;
    }

    protected async Task PostAsync(string path, params string[] records) =>
        (await SendAsync($"POST {path}", string.Concat(records.Select(record => $"{record}\u001e")))).EnsureSuccessStatusCode();
}
