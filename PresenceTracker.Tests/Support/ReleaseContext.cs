using System.Reflection;
using System.Runtime.Loader;

namespace PresenceTracker.Tests.Support;

/// <summary>Loads a released library, with its own copy of Akka.NET, beside the current one.</summary>
internal sealed class ReleaseContext(HostFolder folder) : AssemblyLoadContext
{
    protected override Assembly? Load(AssemblyName assemblyName) =>
        !IsFramework(assemblyName.Name!) && folder.PathOf($"{assemblyName.Name}.dll") is var path && File.Exists(path)
            ? LoadFromStream(new MemoryStream(File.ReadAllBytes(path)))
            : null;

    // Both sides must use the same types for services and hubs.
    private static bool IsFramework(string name) => name.StartsWith("Microsoft.", StringComparison.Ordinal);
}
