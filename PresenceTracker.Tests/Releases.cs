using System.IO.Compression;

namespace PresenceTracker.Tests;

/// <summary>The release that upgrade tests run against. <c>Data/Releases/archive-release</c> creates its archive.</summary>
internal static class Releases
{
    /// <summary>The latest release, which must form one cluster with the current code.</summary>
    public const string Previous = "0.14.0";

    /// <returns>A tar stream of the Host's assemblies.</returns>
    public static Stream OpenHost(string version) =>
        new GZipStream(
            File.OpenRead(Path.Combine(Repository.Root, "PresenceTracker.Tests", "Data", "Releases", $"{version}-host.tar.gz")),
            CompressionMode.Decompress
        );
}
