using Microsoft.CodeAnalysis;

namespace PresenceTracker.Tests.Support;

/// <summary>What a test needs to compile C# source code.</summary>
internal static class CompilerInputs
{
    /// <summary>The implicit usings of the Web SDK.</summary>
    public static readonly string WebUsings = string.Join(
        '\n',
        new[]
        {
            "System",
            "System.Collections.Generic",
            "System.IO",
            "System.Linq",
            "System.Net.Http",
            "System.Net.Http.Json",
            "System.Threading",
            "System.Threading.Tasks",
            "Microsoft.AspNetCore.Builder",
            "Microsoft.AspNetCore.Hosting",
            "Microsoft.AspNetCore.Http",
            "Microsoft.AspNetCore.Routing",
            "Microsoft.Extensions.Configuration",
            "Microsoft.Extensions.DependencyInjection",
            "Microsoft.Extensions.Hosting",
            "Microsoft.Extensions.Logging",
        }.Select(name => $"global using {name};")
    );

    /// <summary>References to all assemblies that the tests can load.</summary>
    public static IReadOnlyList<MetadataReference> References { get; } =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!)
            .Split(Path.PathSeparator)
            .Select(path => MetadataReference.CreateFromFile(path)),
    ];
}
