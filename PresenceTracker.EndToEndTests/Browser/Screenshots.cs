using Microsoft.Playwright;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>
/// Saves screenshots to <c>artifacts/screenshots</c> for manual review, and checks that the page fits a narrow phone.
/// </summary>
internal static class Screenshots
{
    private static readonly (string Name, int Width, int Height)[] Screens = [("desktop", 1280, 900), ("phone", 390, 844)];
    private static readonly ColorScheme[] Schemes = [ColorScheme.Light, ColorScheme.Dark];

    public static readonly string Folder = Path.Combine(Repository.Root, "artifacts", "screenshots");

    // The narrowest phone that is still in use.
    private const int NarrowestWidth = 360;

    /// <summary>Takes a screenshot for each screen size and colour scheme. Does not restore the page's size or scheme.</summary>
    public static async Task TakeAsync(IPage page, string name)
    {
        foreach (var (screen, width, height) in Screens)
        {
            await page.SetViewportSizeAsync(width, height);
            foreach (var scheme in Schemes)
            {
                await page.EmulateMediaAsync(new() { ColorScheme = scheme });
                var path = Path.Combine(Folder, $"{name}-{screen}-{scheme}.png".ToLowerInvariant());
                await page.ScreenshotAsync(
                    new()
                    {
                        Path = path,
                        FullPage = true,
                        Animations = ScreenshotAnimations.Disabled,
                    }
                );
            }
        }

        await page.SetViewportSizeAsync(NarrowestWidth, 640);
        var overflow = await page.EvaluateAsync<int>("document.documentElement.scrollWidth - innerWidth");
        Assert.True(overflow <= 0, $"{name}: on a phone of {NarrowestWidth} px the page is {overflow} px too wide");
    }
}
