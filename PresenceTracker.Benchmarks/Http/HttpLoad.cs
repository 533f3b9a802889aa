using System.ComponentModel;
using System.Globalization;
using System.Text;
using System.Text.Json;

namespace PresenceTracker.Benchmarks.Http;

/// <summary>Sends the requests of the HTTP benchmarks: single ones with wrk, and bulk requests itself.</summary>
internal sealed class HttpLoad(HttpSetup setup) : IDisposable
{
    public const int Users = 15_000;
    public const int RoomSize = 20;
    public const int HallSize = 2_000;
    public const int Connections = 48;

    private static readonly string Script = Path.Combine(AppContext.BaseDirectory, "Http", "requests.lua");

    private readonly HttpClient _http = new()
    {
        DefaultRequestHeaders = { Authorization = setup.ApiKey is null ? null : new("Bearer", setup.ApiKey) },
    };
    private int _runs;

    /// <summary>Spreads the leases evenly over the servers. Updates have their own, so that a renewal never changes a meta.</summary>
    public async Task FillAsync(HttpServers servers)
    {
        foreach (var (index, server) in servers.All.Index())
        {
            var users = Enumerable.Range(0, Users).Where(user => user % servers.All.Count == index).ToList();
            await PostAsync(server, InRooms("room", users));
            await PostAsync(server, InRooms("moving", users));
        }

        await PostAsync(servers.All[0], BodyOf(Enumerable.Range(0, HallSize), _ => "hall"));
    }

    /// <returns>The CPU time for each request, or for each lease of a bulk request, in microseconds.</returns>
    public async Task<double> MeasureAsync(HttpServers servers, HttpMode mode, int seconds)
    {
        _runs++;
        var bulk = mode is HttpMode.BulkNew or HttpMode.BulkRenew ? InRooms($"bulk{_runs}", Enumerable.Range(0, Users)) : null;
        if (mode == HttpMode.BulkRenew)
            await PostAsync(servers.All[0], bulk!);

        var before = await servers.CpuTimeWhenIdleAsync();
        var count = Users;
        if (bulk is null)
            count = await RunWrkAsync(servers, mode, seconds);
        else
            await PostAsync(servers.All[^1], bulk);
        return (await servers.CpuTimeWhenIdleAsync() - before).TotalMicroseconds / count;
    }

    public void Dispose() => _http.Dispose();

    private static Process StartWrk(ProcessStartInfo start)
    {
        try
        {
            return Process.Start(start)!;
        }
        catch (Win32Exception)
        {
            throw new CommandFailedException("Failed to start wrk. Install it, and add it to the PATH.");
        }
    }

    private byte[] InRooms(string prefix, IEnumerable<int> users) => BodyOf(users, user => $"{prefix}:{user / RoomSize}");

    private byte[] BodyOf(IEnumerable<int> users, Func<int, string> topicOf)
    {
        var meta = setup.MetaStart + "1}";
        var lines = users.Select(user => $$"""{"topic": "{{topicOf(user)}}", "key": "user{{user}}", "meta": {{meta}}}""");
        return Encoding.UTF8.GetBytes(string.Join('\n', lines));
    }

    private async Task PostAsync(HubProcess server, byte[] lines)
    {
        using var body = new ByteArrayContent(lines);
        using var response = await _http.PostAsync(new Uri(server.Url, "/api/presences?lease=1h"), body);
        var outcome = await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>();
        if (outcome.GetProperty("failed").GetInt32() > 0)
            throw new InvalidOperationException($"A bulk request failed: {outcome}");
    }

    /// <returns>The number of responses.</returns>
    private async Task<int> RunWrkAsync(HttpServers servers, HttpMode mode, int seconds)
    {
        string[] load = [$"-t{servers.All.Count}", $"-c{Connections}", $"-d{seconds}", "--timeout", "10", "-s", Script];
        var start = new ProcessStartInfo("wrk", [.. load, $"http://{servers.All[0].Url.Authority}"])
        {
            RedirectStandardOutput = true,
            Environment =
            {
                ["PORTS"] = string.Join(',', servers.All.Select(server => server.Url.Port)),
                ["MODE"] = $"{mode}",
                ["RUN"] = $"{_runs}",
                ["USERS"] = $"{Users}",
                ["ROOM_SIZE"] = $"{RoomSize}",
                ["META_START"] = setup.MetaStart,
                ["AUTHORIZATION"] = _http.DefaultRequestHeaders.Authorization?.ToString(),
            },
        };
        using var wrk = StartWrk(start);
        var output = await wrk.StandardOutput.ReadToEndAsync();
        await wrk.WaitForExitAsync();

        // The script's last line has the numbers of responses and of errors.
        return output.TrimEnd().Split('\n')[^1].Split(' ') is [var responses, "0"]
            ? int.Parse(responses, CultureInfo.InvariantCulture)
            : throw new InvalidOperationException($"Requests of the mode {mode} to '{servers.Name}' failed.\n{output}");
    }
}
