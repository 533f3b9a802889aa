using System.Reflection;
using Microsoft.Extensions.DependencyInjection;

namespace PresenceTracker.Hosting;

/// <summary>The only use of a private member of .NET's container. See "A singleton tracker" in docs/internals/decisions.md.</summary>
internal static class ContainerInternals
{
    private const string ResolverTypeName = "Microsoft.Extensions.DependencyInjection.ServiceLookup.CallSiteRuntimeResolver";

    /// <summary>Resolves a service whose factory may request the singletons that this thread is creating, as .NET 10 allows.</summary>
    public static TService? GetServiceAllowingReentry<TService>(IServiceProvider services)
    {
        // From .NET 11 on, this thread-static set holds those singletons. Earlier versions and other containers do not have it.
        var resolver = services.GetType().Assembly.GetType(ResolverTypeName);
        var resolving = resolver?.GetField("t_resolving", BindingFlags.Static | BindingFlags.NonPublic);
        var outer = resolving?.GetValue(null);
        resolving?.SetValue(null, null);
        try
        {
            return services.GetService<TService>();
        }
        finally
        {
            resolving?.SetValue(null, outer);
        }
    }
}
