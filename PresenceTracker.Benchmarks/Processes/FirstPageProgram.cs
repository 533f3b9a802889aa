using System.Formats.Tar;
using System.IO.Compression;
using System.Reflection;
using System.Runtime.Loader;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using PresenceTracker.Benchmarks.Hubs;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>Times the first sorted page of a large topic in a new process, with the current library or an archived release.</summary>
internal static class FirstPageProgram
{
    public const string Name = "first-page";
    public const string Current = "current";
    public const int Keys = 1_000_000;

    public static async Task<Result> StartAsync(string version)
    {
        var start = DotnetCommand.Of([typeof(FirstPageProgram).Assembly.Location, Name, version], core: null);
        start.Environment[DotnetCommand.InvariantGlobalization] = "0";
        using var process = Process.Start(start)!;
        return JsonSerializer.Deserialize<Result>(await process.StandardOutput.ReadToEndAsync())!;
    }

    public static Task RunAsync(string version)
    {
        if (version == Current)
            return MeasureAsync();

        var copy = new ReleaseContext(version).LoadFromAssemblyPath(typeof(FirstPageProgram).Assembly.Location);
        return (Task)copy.GetType(typeof(FirstPageProgram).FullName!)!.GetMethod(nameof(MeasureAsync))!.Invoke(null, null)!;
    }

    public static async Task MeasureAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        builder.Services.AddPresenceTracker(options => (options.NodePort, options.Hocon) = (0, "akka.stdout-loglevel = OFF"));
        await using var app = builder.Build();
        await app.StartAsync();
        var tracker = app.Services.GetRequiredService<Tracker>();
        await NamedMembers.TrackAsync(tracker, "room", Keys);

        var (heap, since) = (Heap.Bytes(), Stopwatch.StartNew());
        var page = await tracker.ReadViewAsync(ViewQuery.ForPage("room", offset: 0, limit: 50, sortBy: "name"));
        var version = typeof(Tracker).Assembly.GetName().Version!.ToString(fieldCount: 3);
        Console.WriteLine(
            JsonSerializer.Serialize(new Result(version, since.Elapsed.TotalSeconds, (Heap.Bytes() - heap) / page.Total!.Value))
        );
    }

    /// <param name="Version">The version of the library that was loaded.</param>
    internal sealed record Result(string Version, double Seconds, long BytesPerKey);

    private sealed class ReleaseContext : AssemblyLoadContext
    {
        private readonly string _folder;

        public ReleaseContext(string version)
        {
            var archive = Path.Combine(PublishedHost.RepositoryRoot(), "PresenceTracker.Tests/Data/Releases", $"{version}-host.tar.gz");
            using var tar = new GZipStream(File.OpenRead(archive), CompressionMode.Decompress);
            _folder = Directory.CreateDirectory(Path.Combine(AppContext.BaseDirectory, version)).FullName;
            TarFile.ExtractToDirectory(tar, _folder, overwriteFiles: true);
        }

        // Akka.NET is loaded here too, because it looks up the library's types by name.
        protected override Assembly? Load(AssemblyName assemblyName) =>
            new[] { _folder, AppContext.BaseDirectory }
                .Select(folder => Path.Combine(folder, $"{assemblyName.Name}.dll"))
                .FirstOrDefault(File.Exists)
                is { } path
            && !assemblyName.Name!.StartsWith("Microsoft.", StringComparison.Ordinal)
                ? LoadFromAssemblyPath(path)
                : null;
    }
}
