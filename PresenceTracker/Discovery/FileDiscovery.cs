using PresenceTracker.Configuration;

namespace PresenceTracker.Discovery;

/// <summary>
/// Discovers nodes from a file with one address per line, which is read again on every poll. The file is also watched, but that is not
/// relied on: the operating system may not report changes on a mounted volume, or a link that is pointed at another file.
/// </summary>
/// <param name="path">An absolute path. The file and its directory may be created later.</param>
/// <param name="countMax">The maximum number of addresses to use.</param>
internal sealed class FileDiscovery(string path, int countMax) : IDiscovery
{
    /// <summary>The maximum number of bytes to read, which is enough for the maximum number of addresses.</summary>
    public const int BytesMax = 512 * 1024;

    private const int InvalidLinesLogged = 3;
    private const char Comment = '#';

    private readonly Lock _lock = new();
    private FileSystemWatcher? _watcher;
    private bool _isDisposed;
    private Action _changed = () => { };

    public string Name { get; } = $"the file {path}";

    public DiscoverySource Source => DiscoverySource.File;

    public void Begin(Action changed) => _changed = changed;

    // Use the thread pool, because even opening a file blocks on an unresponsive network volume.
    public Task<DiscoveryResult> PollAsync(CancellationToken cancellation) => Task.Run(() => ReadAsync(cancellation), cancellation);

    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            _watcher?.Dispose();
        }
    }

    private async Task<DiscoveryResult> ReadAsync(CancellationToken cancellation)
    {
        // Watch before reading, so that no change is missed in between.
        lock (_lock)
        {
            if (!_isDisposed)
            {
                _watcher ??= NewWatcher();
            }
        }

        try
        {
            var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, 4096, useAsync: true);
            await using var fileLifetime = file.ConfigureAwait(false);
            var bytes = new byte[Math.Min(file.Length, BytesMax) + 1];
            var length = await file.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, cancellation).ConfigureAwait(false);
            using var text = new StreamReader(new MemoryStream(bytes, 0, Math.Min(length, BytesMax)));
            return Read(await text.ReadToEndAsync(cancellation).ConfigureAwait(false), isTruncated: length > BytesMax);
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException or NotSupportedException)
        {
            return DiscoveryResult.Failed(DiscoveryFaultKind.Unreadable, $"it cannot be read: {unreadable.Message}");
        }
    }

    private DiscoveryResult Read(string text, bool isTruncated)
    {
        var addresses = new SortedSet<string>(StringComparer.Ordinal);
        var bad = new List<string>();
        var overLimit = 0;
        foreach (var (index, line) in text.ReplaceLineEndings("\n").Split('\n').Index())
        {
            var address = PlainText.Address(line.Split(Comment)[0]);
            if (address.Length == 0 || addresses.Contains(address))
            {
                continue;
            }

            if (!NodeAddress.IsValid(address))
            {
                bad.Add($"line {index + 1}, {Excerpt.Of(address)}");
            }
            else if (addresses.Count == countMax)
            {
                overLimit++;
            }
            else
            {
                addresses.Add(address);
            }
        }

        var faults = ImmutableArray.CreateBuilder<DiscoveryFault>();
        if (bad.Count > 0)
        {
            var rest = bad.Count > InvalidLinesLogged ? $", and {bad.Count - InvalidLinesLogged} more" : "";
            var detail = $"invalid address (expected {NodeAddress.Form}): {string.Join("; ", bad.Take(InvalidLinesLogged))}{rest}";
            faults.Add(new DiscoveryFault(DiscoveryFaultKind.BadLine, bad.Count, detail));
        }

        faults.AddRange(DiscoveryFault.IfOverLimit(countMax, addresses.Count + overLimit, "addresses"));
        if (isTruncated)
        {
            faults.Add(new DiscoveryFault(DiscoveryFaultKind.TooMany, 1, $"it is longer than {BytesMax} bytes, so the rest is ignored"));
        }

        return new DiscoveryResult([.. addresses], faults.DrainToImmutable());
    }

    private FileSystemWatcher? NewWatcher()
    {
        FileSystemWatcher? watcher = null;
        try
        {
            watcher = new FileSystemWatcher(Path.GetDirectoryName(path)!, Path.GetFileName(path));
            watcher.Changed += (_, _) => _changed();
            watcher.Created += (_, _) => _changed();
            watcher.Renamed += (_, _) => _changed();
            watcher.EnableRaisingEvents = true;
            return watcher;
        }
        catch (Exception unwatchable) when (unwatchable is IOException or ArgumentException or UnauthorizedAccessException)
        {
            // The directory does not exist yet, or the system's watch limit is reached. Polling still works, and retries the watch.
            watcher?.Dispose();
            return null;
        }
    }
}
