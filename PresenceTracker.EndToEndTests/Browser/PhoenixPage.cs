namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>A page that runs <c>Clients/phoenix-page.js</c> with the browser build of phoenix.js.</summary>
internal sealed class PhoenixPage
{
    /// <summary>
    /// An init script that keeps WebSockets from opening, as some proxies do, and enables the fallback to long polling.
    /// </summary>
    public const string NoWebSocket = """
        window.WebSocket = class { readyState = 0; bufferedAmount = 0; constructor(url) { this.url = url; } send() {} close() { this.readyState = 3; } };
        window.longPollFallbackMs = 500;
        """;

    /// <summary>An init script that makes the page a background tab.</summary>
    public const string Hidden = "Object.defineProperty(document, 'visibilityState', { get: () => 'hidden' })";

    private readonly ThirdPartyClientPage _page;

    private PhoenixPage(ThirdPartyClientPage page, string key) => (_page, Key) = (page, key);

    public string Key { get; }

    /// <param name="package">The npm package name, which selects the version of phoenix.js.</param>
    /// <param name="initScript">A script that runs before anything else, such as <see cref="Hidden"/>.</param>
    public static async Task<PhoenixPage> OpenAsync(
        Chromium chromium,
        HostProcess host,
        string topic,
        string key,
        string package = "phoenix",
        string? initScript = null
    ) =>
        new(
            await ThirdPartyClientPage.OpenAsync(
                chromium,
                host,
                "phoenix-page.js",
                Path.Combine(package, "priv", "static", "phoenix.mjs"),
                $"topic={Uri.EscapeDataString(topic)}&key={Uri.EscapeDataString(key)}",
                initScript
            ),
            key
        );

    /// <summary>Reloads the page. The channel must then be joined again.</summary>
    public Task ReloadAsync() => _page.ReloadAsync();

    public Task JoinAsync(string status) => _page.InvokeAsync("join", status);

    public Task UpdateAsync(string status) => _page.InvokeAsync("update", status);

    /// <summary>Ends the presence, but stays in the channel.</summary>
    public Task UntrackAsync() => _page.InvokeAsync("untrack");

    public Task LeaveAsync() => _page.InvokeAsync("leave");

    public async Task<JsonObject> ListAsync() => (await _page.InvokeAsync("list"))!.AsObject();

    /// <summary>Returns the events that the callbacks have received since the previous call.</summary>
    public async Task<List<string>> EventsAsync() =>
        [.. (await _page.InvokeAsync("events"))!.AsArray().Select(line => line!.GetValue<string>())];
}
