using System.Net.Sockets;

namespace PresenceTracker.EndToEndTests.Support.Hosts;

/// <summary>Bans a few keys, changes their bans and lifts them, each time through any Host. Not thread-safe.</summary>
internal sealed class RandomModerator(IReadOnlyList<Uri> hosts, string apiKey, int seed) : IDisposable
{
    private const int Keys = 8;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(400);

    private readonly Random _random = new(seed);
    private readonly HttpClient _http = new() { DefaultRequestHeaders = { Authorization = new("Bearer", apiKey) } };

    // The reason of each current ban, by key. Reasons are unique, which exposes a Host that still has an earlier ban.
    private readonly SortedDictionary<string, string> _reasons = new(StringComparer.Ordinal);

    public int Decisions { get; private set; }

    /// <summary>Bans and unbans keys until the task has completed.</summary>
    /// <param name="avoided">A Host that is killed during the task, and would take its last decisions with it.</param>
    public async Task ModerateDuringAsync(Task task, int? avoided)
    {
        var usable = hosts.Where((_, index) => index != avoided).ToList();
        using var timer = new PeriodicTimer(Interval);
        while (await timer.WaitForNextTickAsync() && !task.IsCompleted)
        {
            var (key, reason) = ($"troll-{_random.Next(Keys)}", _random.Next(3) > 0 ? $"decision-{Decisions}" : null);
            await Eventually.HoldsAsync($"a Host to accept the decision about {key}", TimeSpan.FromSeconds(30), () =>
                DecideAsync(usable[_random.Next(usable.Count)], key, reason)
            );
            Decisions++;
            if (reason is null)
                _reasons.Remove(key);
            else
                _reasons[key] = reason;
        }

        await task;
    }

    /// <returns>Null if every Host has exactly the latest decisions.</returns>
    public async Task<string?> DifferenceAsync()
    {
        var expected = _reasons.Select(ban => $"{ban.Key}: {ban.Value}").Order().ToList();
        foreach (var host in hosts)
        {
            var bans = JsonNode.Parse(await _http.GetStringAsync(new Uri(host, "api/bans")))!["bans"]!.AsArray();
            var listed = bans.Select(ban => $"{ban!["key"]}: {ban["reason"]}").Order().ToList();
            if (!listed.SequenceEqual(expected))
                return $"{host} has [{string.Join(", ", listed)}], not [{string.Join(", ", expected)}]";
        }

        return null;
    }

    public void Dispose() => _http.Dispose();

    /// <param name="reason">Null to lift the ban.</param>
    /// <returns>The error; null on success.</returns>
    private async Task<string?> DecideAsync(Uri host, string key, string? reason)
    {
        try
        {
            using var response = reason is null
                ? await _http.DeleteAsync(new Uri(host, $"api/bans?key={key}"))
                : await _http.PutAsync(new Uri(host, $"api/bans?key={key}&seconds={3600 + Decisions}&reason={reason}"), content: null);
            return response.IsSuccessStatusCode ? null : $"{host} answered {response.StatusCode}";
        }
        catch (Exception error) when (error is HttpRequestException or SocketException)
        {
            return error.Message;
        }
    }
}
