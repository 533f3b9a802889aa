using System.Reflection;

namespace PresenceTracker;

/// <summary>Detects the tools that run an application only to inspect it, often as a step of its build.</summary>
/// <remarks>Their node must have no effects, so it has no handlers, webhooks, store, seeds or discovery.</remarks>
internal static class DesignTime
{
    /// <summary>
    /// True in the document generators of ASP.NET Core, Swashbuckle and NSwag, and in <c>dotnet ef</c>. They load the application into
    /// their own process, so the entry assembly identifies them.
    /// </summary>
    public static bool IsActive { get; } =
        Assembly.GetEntryAssembly()?.GetName().Name is "GetDocument.Insider" or "dotnet-swagger" or "NSwag.AspNetCore.Launcher" or "ef";
}
