using System.Formats.Tar;
using System.IO.Compression;

namespace PresenceTracker.Tests;

/// <summary>
/// The released versions that compatibility tests run against. <c>Data/Releases/archive-release</c> creates their archives.
/// </summary>
internal static class Releases
{
    public const string First = "0.1.0";

    public const string Second = "0.2.0";

    public const string Third = "0.3.0";

    public const string Fourth = "0.4.0";

    public const string Fifth = "0.5.0";

    public const string Sixth = "0.6.0";

    public const string Seventh = "0.7.0";

    public const string Eighth = "0.8.0";

    public const string Ninth = "0.9.0";

    public const string Tenth = "0.10.0";

    /// <summary>Its nodes must be rejected.</summary>
    public const string BeforePrevious = "0.11.0";

    /// <summary>The latest release, which must form one cluster with the current code.</summary>
    public const string Previous = "0.12.0";

    public static IReadOnlyList<string> All { get; } =
    [First, Second, Third, Fourth, Fifth, Sixth, Seventh, Eighth, Ninth, Tenth, BeforePrevious, Previous];

    /// <summary>The releases whose samples are built. That is slow, so only <c>.ci/long</c> builds all of them.</summary>
    public static IReadOnlyList<string> WithSamples { get; } = LongTests.AreOn ? All : [Previous];

    /// <returns>A tar stream of the Host's assemblies. Only the Hosts of the last two releases are kept.</returns>
    public static Stream OpenHost(string version) => Open($"{version}-host.tar.gz");

    /// <returns>A tar stream of the samples' sources.</returns>
    public static Stream OpenSamples(string version) => Open($"{version}-samples.tar.gz");

    /// <summary>Extracts the JavaScript and .NET clients, into one folder for each version.</summary>
    public static async Task ExtractClientsAsync(string folder)
    {
        await using var clients = Open("../released-clients.tar.gz");
        await TarFile.ExtractToDirectoryAsync(clients, folder, overwriteFiles: false);
    }

    private static GZipStream Open(string file) =>
        new(File.OpenRead(Path.Combine(Repository.Root, "PresenceTracker.Tests", "Data", "Releases", file)), CompressionMode.Decompress);
}
