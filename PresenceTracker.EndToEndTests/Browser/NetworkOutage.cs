using Microsoft.Playwright;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>Interrupts the connection between a Blazor Server page and its circuit.</summary>
internal sealed class NetworkOutage
{
    private IWebSocketRoute? _page;
    private IWebSocketRoute? _server;
    private bool _isOn;

    /// <summary>Call it before the page is loaded.</summary>
    public static async Task<NetworkOutage> InterceptAsync(IPage page)
    {
        var outage = new NetworkOutage();
        await page.RouteWebSocketAsync(url => url.Contains("/_blazor", StringComparison.Ordinal), outage.Connect);
        await page.RouteAsync("**/_blazor/**", route => outage._isOn ? route.AbortAsync() : route.ContinueAsync());
        return outage;
    }

    public async Task BeginAsync()
    {
        _isOn = true;
        await _server!.CloseAsync();
        await _page!.CloseAsync();
    }

    public void End() => _isOn = false;

    private void Connect(IWebSocketRoute page) => (_page, _server) = (page, page.ConnectToServer());
}
