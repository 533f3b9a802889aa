using System.Diagnostics.Tracing;
using System.Globalization;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Microsoft.Diagnostics.NETCore.Client;

namespace PresenceTracker.EndToEndTests.Support.Hosts;

/// <summary>A Host in a child process, with a client for its HTTP API.</summary>
internal sealed partial class HostProcess : ChildProcess
{
    private readonly Task _reading;
    private volatile HostProcessOptions _options;

    private HostProcess(HostProcessOptions options)
        : base(
            options.NodeAddress,
            options.Namespace is null ? options.Program : "ip",
            options.ToArguments(),
            options.HeapBytesMax,
            options.Variables
        )
    {
        _options = options;
        Http = new HttpClient { BaseAddress = options.Url, Timeout = TimeSpan.FromSeconds(60) };
        if (options.Arguments.SkipWhile(argument => argument != "--api-key").ElementAtOrDefault(1) is { } apiKey)
            Http.DefaultRequestHeaders.Authorization = new("Bearer", apiKey);
        _reading = ReadOutputAsync();
    }

    public HttpClient Http { get; }

    public Uri Url => _options.Url;

    public Uri Hub => new(Url, "hubs/presence");

    /// <summary>The origin of the Host's pages.</summary>
    public string Origin => Url.GetLeftPart(UriPartial.Authority);

    public string NodeAddress => _options.NodeAddress;

    /// <summary>The node address that the Host logs at startup, if that log category is on. With Redis, it is always new.</summary>
    public string? LoggedAddress { get; private set; }

    public static HostProcess Launch(HostProcessOptions options) => new(options);

    /// <summary>Starts a single Host, and waits until it is ready.</summary>
    public static Task<HostProcess> StartAsync(params string[] arguments) => StartAsync(new HostProcessOptions(arguments));

    /// <inheritdoc cref="StartAsync(string[])"/>
    public static Task<HostProcess> StartAsync(HostProcessOptions options) => Launch(options).StartedAsync(host => host.ReadyAsync());

    /// <summary>Launches a new process with the same addresses.</summary>
    /// <param name="program">The path of the Host assembly; null to use the same one.</param>
    public HostProcess LaunchAgain(string? program = null, params string[] addedArguments) =>
        new(_options with { Program = program ?? _options.Program, Arguments = [.. _options.Arguments, .. addedArguments] });

    public async Task<bool> IsReadyAsync()
    {
        if (_options.HttpPort == 0)
            return false;

        try
        {
            using var response = await Http.GetAsync("health/ready");
            return response.IsSuccessStatusCode;
        }
        catch (Exception error) when (error is HttpRequestException or SocketException)
        {
            return false;
        }
    }

    /// <summary>Waits until the readiness check succeeds.</summary>
    public Task<TimeSpan> ReadyAsync() => Eventually.HoldsAsync($"{Name} ready", ResponseTimeout, async () =>
        {
            if (HasExited)
            {
                throw new InvalidOperationException($"{Name} has exited:\n{Log}");
            }

            return await IsReadyAsync() ? null : $"not ready\n{Log}";
        });

    /// <summary>Waits until the log contains the text.</summary>
    public Task LogsAsync(string text) =>
        Eventually.HoldsAsync(text, ResponseTimeout, () => Task.FromResult(Log.Contains(text, StringComparison.Ordinal) ? null : Log));

    /// <returns>The ref of the presence.</returns>
    public async Task<string> PutAsync(string topic, string key, string lease = "30s", string meta = "{}")
    {
        using var body = new StringContent(meta, Encoding.UTF8, "application/json");
        using var response = await Http.PutAsync(WebServer.PathOf(topic, key, $"?lease={lease}"), body);
        await EnsureSuccessAsync(response);
        return (await response.Content.ReadFromJsonAsync<JsonObject>())!["ref"]!.GetValue<string>();
    }

    public async Task DeleteAsync(string topic, string key)
    {
        using var response = await Http.DeleteAsync(WebServer.PathOf(topic, key, ""));
        await EnsureSuccessAsync(response);
    }

    /// <returns>The refs in the topic, by key.</returns>
    public async Task<SortedDictionary<string, string[]>> ListAsync(string topic) => ClientPresenceList.RefsOf(await StateAsync(topic));

    /// <returns>The topic in the shape of <c>presence_state</c>.</returns>
    public Task<JsonObject> StateAsync(string topic) => StateAsync(Http, topic);

    /// <param name="http">A client whose base address is that of a Host.</param>
    public static async Task<JsonObject> StateAsync(HttpClient http, string topic) =>
        (await http.GetFromJsonAsync<JsonObject>(WebServer.PathOf(topic, "presences")))!;

    public async Task<(int Keys, int Metas)> CountAsync(string topic)
    {
        var count = await Http.GetFromJsonAsync<JsonObject>(WebServer.PathOf(topic, "count"));
        return (count!["keys"]!.GetValue<int>(), count["metas"]!.GetValue<int>());
    }

    /// <returns>The state of each node that this one knows, by address.</returns>
    public async Task<SortedDictionary<string, string>> NodeStatesAsync()
    {
        var answer = await Http.GetFromJsonAsync<JsonObject>("api/nodes");
        return new(
            answer!["nodes"]!.AsArray().ToDictionary(node => (string)node!["address"]!, node => (string)node!["state"]!),
            StringComparer.Ordinal
        );
    }

    /// <summary>The TCP ports on which the process listens, read from Linux's <c>/proc</c>.</summary>
    public IEnumerable<int> ListeningPorts()
    {
        const string Listening = "0A";
        var open = new DirectoryInfo($"/proc/{Process.Id}/fd").GetFiles().Select(file => file.LinkTarget).ToHashSet();
        return from table in Directory.GetFiles($"/proc/{Process.Id}/net", "tcp*")
            from line in File.ReadLines(table)
            let fields = line.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            where fields[3] == Listening && open.Contains($"socket:[{fields[9]}]")
            select Convert.ToInt32(fields[1][^4..], fromBase: 16);
    }

    /// <summary>Forces a full garbage collection, and measures the heap.</summary>
    public async Task<HostHeap> HeapAsync()
    {
        const string Collections = "dotnet_gc_collections_total";
        const string OldestGeneration = "gc_heap_generation=\"gen2\"";
        var before = await MetricAsync(Collections, OldestGeneration);

        // Starting an EventPipe session with this keyword triggers a full collection.
        const long GCHeapCollect = 0x800000;
        using (
            var session = await new DiagnosticsClient(Process.Id).StartEventPipeSessionAsync(
                new EventPipeProvider("Microsoft-Windows-DotNETRuntime", EventLevel.Informational, GCHeapCollect),
                requestRundown: false,
                token: default
            )
        )
        {
            var draining = session.EventStream.CopyToAsync(Stream.Null);
            await Eventually.HoldsAsync("a full garbage collection", TimeSpan.FromSeconds(30), async () =>
                await MetricAsync(Collections, OldestGeneration) is var now && now > before ? null : $"{now} after {before}"
            );
            await session.StopAsync(default);
            await draining;
        }

        var alive =
            await MetricAsync("dotnet_gc_last_collection_heap_size_bytes")
            - await MetricAsync("dotnet_gc_last_collection_heap_fragmentation_size_bytes");
        var pooled = await MetricAsync("aspnetcore_memory_pool_pooled_bytes");
        return new HostHeap(alive - pooled, pooled);
    }

    /// <param name="tag">Only the series with this tag, as <c>name="value"</c>.</param>
    /// <returns>The sum of all series of the metric; 0 if it is not exported.</returns>
    public async Task<double> MetricAsync(string name, string? tag = null)
    {
        var series = (await Http.GetStringAsync("metrics"))
            .Split('\n')
            .Where(line =>
                line.StartsWith(name + "{", StringComparison.Ordinal) && (tag is null || line.Contains(tag, StringComparison.Ordinal))
            );
        return series.Sum(line => double.Parse(line[(line.LastIndexOf(' ') + 1)..], CultureInfo.InvariantCulture));
    }

    /// <summary>Also waits until the log is complete.</summary>
    public override async Task<int> ExitedAsync()
    {
        var exitCode = await base.ExitedAsync();
        await _reading.InTime();
        return exitCode;
    }

    public override async ValueTask DisposeAsync()
    {
        Http.Dispose();
        if (!HasExited)
        {
            // Only SIGKILL ends a paused process.
            await KillAsync();
        }

        await _reading;
        await base.DisposeAsync();
    }

    private async Task EnsureSuccessAsync(HttpResponseMessage response)
    {
        if (!response.IsSuccessStatusCode)
        {
            throw new HttpRequestException(
                $"{Name} answered {(int)response.StatusCode}: {await response.Content.ReadAsStringAsync()}\n{Log}"
            );
        }
    }

    private async Task ReadOutputAsync()
    {
        while (await Process.StandardOutput.ReadLineAsync() is { } line)
        {
            AppendLog(line);
            if (line.Split(["tracker is starting at ", " in cluster "], StringSplitOptions.None) is [_, var address, _])
                LoggedAddress = address;
            if (_options.HttpPort == 0 && StartNotice().Match(line) is { Success: true, Groups: var ports })
            {
                var bound = _options with { HttpPort = int.Parse(ports[1].Value), NodePort = int.Parse(ports[2].Value) };
                Http.BaseAddress = bound.Url;
                _options = bound;
            }
        }
    }

    [GeneratedRegex(@"serves http://[\d.]+:(\d+); it is node [\d.]+:(\d+)")]
    private static partial Regex StartNotice();
}

/// <summary>How to launch a Host process.</summary>
/// <param name="Arguments">Additional command-line arguments.</param>
internal sealed record HostProcessOptions(int HttpPort, int NodePort, string[] Seeds, params string[] Arguments)
{
    /// <summary>A Host without seeds that binds port 0. Its addresses are known once it is ready.</summary>
    public HostProcessOptions(params string[] arguments)
        : this(HttpPort: 0, NodePort: 0, Seeds: [], arguments) { }

    /// <summary>The Host that was built with these tests.</summary>
    public static string CurrentProgram { get; } = typeof(global::PresenceTracker.Host.HostProgram).Assembly.Location;

    /// <summary>The advertised node port, if it differs from the one that the node listens on.</summary>
    public int? PublicPort { get; init; }

    /// <summary>Whether no node port is configured, in place of <see cref="NodePort"/>.</summary>
    public bool UsesDefaultNodePort { get; init; }

    /// <summary>Whether the Host chooses its store itself, as a copy of it always does. Otherwise it has none by default.</summary>
    public bool UsesDefaultStore { get; init; }

    /// <summary>The hard limit of the managed heap; null for none.</summary>
    public long? HeapBytesMax { get; init; }

    /// <summary>Additional environment variables.</summary>
    public IReadOnlyDictionary<string, string>? Variables { get; init; }

    /// <summary>The path of the Host assembly.</summary>
    public string Program { get; init; } = CurrentProgram;

    /// <summary>The network namespace in which it runs; null for that of the tests.</summary>
    public string? Namespace { get; init; }

    /// <summary>The IP address of its machine or namespace.</summary>
    public string Address { get; init; } = "127.0.0.1";

    /// <summary>The address that it listens on in a namespace; null for <see cref="Address"/>.</summary>
    public string? ListenAddress { get; init; }

    public Uri Url => new($"http://{Address}:{HttpPort}/");

    public string NodeAddress => $"{Address}:{PublicPort ?? NodePort}";

    public IEnumerable<string> ToArguments()
    {
        var listen = ListenAddress ?? Address;
        string[] seeds = Seeds.Length > 0 ? ["--seeds", string.Join(',', Seeds)] : [];
        string[] nodePort = UsesDefaultNodePort ? [] : ["--node-port", $"{NodePort}"];
        string[] advertised = PublicPort is { } port ? ["--node-public-port", $"{port}"] : [];
        string[] token = Namespace is null || Sets("token") ? [] : ["--token", "the token of the test cluster"];
        string[] store = UsesDefaultStore || Sets("store") ? [] : ["--store", "none"];
        string[] namespacePrefix = Namespace is null ? [] : ["netns", "exec", Namespace, "dotnet", Program, "--node-host", listen];
        return
        [
            .. namespacePrefix,
            "--urls",
            $"http://{listen}:{HttpPort}",
            .. nodePort,
            .. advertised,
            .. seeds,
            .. token,
            .. store,
            .. Arguments,
        ];
    }

    private bool Sets(string option) =>
        Arguments.Any(argument => argument.Split('=')[0] == $"--{option}")
        || Variables?.Keys.Any(name => name.StartsWith($"PRESENCE_{option}", StringComparison.OrdinalIgnoreCase)) == true;
}

/// <summary>The live objects on a Host's managed heap, in bytes.</summary>
/// <param name="Used">Everything except pooled buffers.</param>
/// <param name="Pooled">Kestrel's unused buffers. The pool grows to the peak demand, and shrinks when idle.</param>
internal sealed record HostHeap(double Used, double Pooled);

/// <summary>A class fixture with one Host process. Each test uses its own room.</summary>
public sealed class SharedHostProcess : IAsyncLifetime
{
    internal HostProcess Host { get; private set; } = null!;

    public async Task InitializeAsync() => Host = await HostProcess.StartAsync();

    public async Task DisposeAsync() => await Host.DisposeAsync();
}
