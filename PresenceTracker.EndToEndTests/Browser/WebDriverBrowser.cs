namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>An installed browser, controlled through WebDriver, because Playwright needs its own builds of Firefox and WebKit.</summary>
public abstract class WebDriverBrowser : IAsyncLifetime
{
    private readonly HttpClient _http = new() { BaseAddress = new($"http://127.0.0.1:{FreePorts.Take()}") };
    private Driver? _driver;
    private string? _session;

    /// <summary>The driver's command line, without its port.</summary>
    protected abstract string[] Command { get; }

    protected abstract JsonObject Capabilities { get; }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        using var http = _http;
        await using var driver = _driver;
        if (_session is not null)
            (await http.DeleteAsync(_session)).Dispose();
    }

    /// <summary>Loads a page, and returns the awaited value of an expression. The first call starts the browser.</summary>
    internal async Task<string> EvaluateAsync(Uri url, string expression)
    {
        _session ??= await StartAsync();
        await PostAsync($"{_session}/url", new { url });
        try
        {
            return $"{await PostAsync($"{_session}/execute/sync", new { script = $"return {expression}", args = Array.Empty<int>() })}";
        }
        finally
        {
            // Otherwise the page would keep reconnecting, and Firefox delays new WebSockets after failed ones.
            await PostAsync($"{_session}/url", new { url = "about:blank" });
        }
    }

    private async Task<string> StartAsync()
    {
        _driver ??= new([.. Command, $"--port={_http.BaseAddress!.Port}"]);
        await Eventually.HoldsAsync("the driver to listen", Expect.WaitTimeout, async () =>
            await Record.ExceptionAsync(() => _http.GetStringAsync("/status")) is null ? null : _driver.Log
        );
        var session = $"/session/{(await PostAsync("/session", new { capabilities = new { alwaysMatch = Capabilities } }))!["sessionId"]}";
        await PostAsync($"{session}/timeouts", new { script = 90_000 });
        return session;
    }

    private async Task<JsonNode?> PostAsync(string path, object body)
    {
        using var content = new StringContent(JsonSerializer.Serialize(body), Encoding.UTF8, "application/json");
        using var response = await _http.PostAsync(path, content);
        var text = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, $"{text}\n{_driver!.Log}");
        return JsonNode.Parse(text)!["value"];
    }

    private sealed class Driver : ChildProcess
    {
        public Driver(string[] command)
            : base("driver", command[0], command[1..])
        {
            Process.OutputDataReceived += (_, line) => AppendLog(line.Data);
            Process.BeginOutputReadLine();
        }

        public override ValueTask DisposeAsync()
        {
            Process.Kill(entireProcessTree: true);
            return base.DisposeAsync();
        }
    }
}

public sealed class Firefox : WebDriverBrowser
{
    internal const string DriverPath = "artifacts/geckodriver/bin/geckodriver";

    // Without that variable, Firefox ignores the preference that turns off its remote settings.
    protected override string[] Command =>
        ["env", "MOZ_REMOTE_SETTINGS_DEVTOOLS=1", Path.Combine(Repository.Root, DriverPath), "--websocket-port=0"];

    protected override JsonObject Capabilities =>
        new()
        {
            ["moz:firefoxOptions"] = new JsonObject
            {
                ["binary"] = Environment.GetEnvironmentVariable("PRESENCE_FIREFOX") ?? "/usr/bin/firefox-esr",
                ["args"] = new JsonArray("-headless"),

                // No background requests. The tests need no name resolution.
                ["prefs"] = new JsonObject
                {
                    ["network.dns.disabled"] = true,
                    ["network.trr.mode"] = 5,
                    ["network.captive-portal-service.enabled"] = false,
                    ["network.connectivity-service.enabled"] = false,
                    ["dom.push.connection.enabled"] = false,
                    ["services.settings.server"] = "data:,#remote-settings-dummy/v1",
                },
            },
        };
}

/// <summary>Safari's engine, in WebKitGTK, which has no headless mode.</summary>
public sealed class WebKit : WebDriverBrowser
{
    internal const string DriverPath = "/usr/bin/WebKitWebDriver";

    protected override string[] Command => ["env", "WEBKIT_DISABLE_COMPOSITING_MODE=1", "xvfb-run", "--auto-servernum", DriverPath];

    protected override JsonObject Capabilities => [];
}
