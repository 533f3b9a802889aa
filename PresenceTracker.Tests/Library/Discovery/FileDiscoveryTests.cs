using PresenceTracker.Discovery;

namespace PresenceTracker.Tests.Library.Discovery;

public sealed class FileDiscoveryTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("presence-discovery-");
    private readonly string _path;
    private readonly FileDiscovery _discovery;

    public FileDiscoveryTests()
    {
        _path = Path.Combine(_folder.FullName, "nodes");
        _discovery = new FileDiscovery(_path, countMax: 4);
    }

    public void Dispose()
    {
        _discovery.Dispose();
        _folder.Delete(recursive: true);
    }

    [Fact]
    public async Task Comments_blank_lines_duplicates_and_any_line_ending_are_accepted()
    {
        await File.WriteAllTextAsync(
            _path,
            "\uFEFF# the nodes\r\n\n  b.example:4053 # the second\r\n127.0.0.1:4054\n[::1]:1\rb.example:4053"
        );

        var result = await PollAsync();

        Assert.Equal(["127.0.0.1:4054", "[::1]:1", "b.example:4053"], result.Addresses!.Value.AsEnumerable());
        Assert.Empty(result.Faults);
    }

    [Fact]
    public async Task Invalid_lines_are_reported_by_number_and_the_others_are_used()
    {
        await File.WriteAllTextAsync(_path, $"a:1\nnowhere\nb:0\nc d:1\n{new string('x', 300)}\nb:1\n");

        var result = await PollAsync();

        Assert.Equal(["a:1", "b:1"], result.Addresses!.Value.AsEnumerable());
        var fault = Assert.Single(result.Faults);
        Assert.Equal((DiscoveryFaultKind.BadLine, 4), (fault.Kind, fault.Count));
        Assert.EndsWith("line 2, nowhere; line 3, b:0; line 4, c d:1, and 1 more", fault.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_empty_file_yields_no_addresses_and_an_unreadable_one_yields_an_error()
    {
        var missing = await PollAsync();
        Assert.Null(missing.Addresses);
        Assert.Equal(DiscoveryFaultKind.Unreadable, Assert.Single(missing.Faults).Kind);

        await File.WriteAllTextAsync(_path, "# nobody yet");
        var empty = await PollAsync();
        Assert.Empty(empty.Addresses!.Value);
        Assert.Empty(empty.Faults);

        using var folder = new FileDiscovery(_folder.FullName, countMax: 4);
        Assert.Equal(DiscoveryFaultKind.Unreadable, Assert.Single((await folder.PollAsync(CancellationToken.None)).Faults).Kind);
    }

    [Fact]
    public async Task The_address_limit_and_the_file_size_limit_are_enforced()
    {
        await File.WriteAllLinesAsync(
            _path,
            Enumerable.Range(1, 6).Select(port => $"a:{port}").Append(new string('#', FileDiscovery.BytesMax))
        );

        var result = await PollAsync();

        Assert.Equal(["a:1", "a:2", "a:3", "a:4"], result.Addresses!.Value.AsEnumerable());
        Assert.Equal(
            [(DiscoveryFaultKind.TooMany, 2), (DiscoveryFaultKind.TooMany, 1)],
            result.Faults.Select(fault => (fault.Kind, fault.Count))
        );
    }

    [Fact]
    public async Task Changing_or_replacing_the_file_raises_a_notification()
    {
        await File.WriteAllTextAsync(_path, "a:1");
        using var notified = new SemaphoreSlim(0);
        _discovery.Begin(() => notified.Release());
        await PollAsync();

        await File.AppendAllTextAsync(_path, "\nb:1");
        Assert.True(await notified.WaitAsync(Expect.WaitTimeout), "a change raised no notification");
        Assert.Equal(2, (await PollAsync()).Addresses!.Value.Length);

        var next = Path.Combine(_folder.FullName, "next");
        await File.WriteAllTextAsync(next, "c:1");
        while (await notified.WaitAsync(TimeSpan.Zero))
        {
            // Discard the notifications of the earlier change.
        }

        File.Move(next, _path, overwrite: true);
        Assert.True(await notified.WaitAsync(Expect.WaitTimeout), "a replacement raised no notification");
        Assert.Equal(["c:1"], (await PollAsync()).Addresses!.Value.AsEnumerable());
    }

    [Fact]
    public async Task A_directory_created_later_is_watched_after_the_next_poll()
    {
        var path = Path.Combine(_folder.FullName, "later", "nodes");
        using var discovery = new FileDiscovery(path, countMax: 4);
        using var notified = new SemaphoreSlim(0);
        discovery.Begin(() => notified.Release());
        await discovery.PollAsync(CancellationToken.None);

        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        await discovery.PollAsync(CancellationToken.None);
        await File.WriteAllTextAsync(path, "a:1");

        Assert.True(await notified.WaitAsync(Expect.WaitTimeout), "a new file raised no notification");
    }

    private Task<DiscoveryResult> PollAsync() => _discovery.PollAsync(CancellationToken.None).InTime();
}
