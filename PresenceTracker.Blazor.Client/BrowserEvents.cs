using System.Runtime.InteropServices.JavaScript;
using System.Runtime.Versioning;

namespace PresenceTracker.Blazor.Client;

/// <summary>Listens to the browser's window. It imports a global function, so that it needs no script file.</summary>
[SupportedOSPlatform("browser")]
internal static partial class BrowserEvents
{
    static BrowserEvents()
    {
        AddEventListener("online", () => Resumed?.Invoke());
        AddEventListener("visibilitychange", () =>
        {
            if (JSHost.GlobalThis.GetPropertyAsJSObject("document")?.GetPropertyAsBoolean("hidden") == false)
                Resumed?.Invoke();
        });
    }

    /// <summary>Raised when the page becomes visible or the network comes back. A connection may have died unnoticed before that.</summary>
    public static event Action? Resumed;

    [JSImport("globalThis.addEventListener")]
    private static partial void AddEventListener(string type, [JSMarshalAs<JSType.Function>] Action listener);
}
