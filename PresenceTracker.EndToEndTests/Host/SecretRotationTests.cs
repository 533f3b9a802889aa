using System.Net.Http.Headers;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.EndToEndTests.Host;

/// <summary>Rotates the API key, the cluster token and the webhook secret as the manual describes it, one Host after another.</summary>
public sealed class SecretRotationTests : IAsyncLifetime
{
    private const string Room = "room:rotation";
    private const string UrlSecret = "secret-in-the-url";

    private static readonly string[] Names = ["API_KEY", "TOKEN", "WEBHOOK_SECRET"];
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    private readonly TestFolder _folder = new();
    private readonly List<HostProcess> _hosts = [];
    private readonly ConcurrentQueue<(string Event, string Key)> _events = new();
    private WebApplication _backend = null!;
    private int _tracked;
    private int _webhooks;
    private int _badSignatures;

    // Selects the API key and the webhook secret that the backend currently uses.
    private volatile string _generation = "old";

    public async Task InitializeAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        _backend = builder.Build();
        _backend.MapPost("/hook", ReceiveAsync);
        await _backend.StartAsync();
    }

    public async Task DisposeAsync()
    {
        foreach (var host in _hosts)
            await host.DisposeAsync();
        await _backend.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task Every_secret_is_rotated_on_three_Hosts_under_traffic_without_a_401_or_a_leave()
    {
        // The third Host starts with both generations, as in a rolling restart, and joins Hosts that have only the old one.
        HostProcess[] hosts = [Launch("old", previous: null), Launch("old", previous: null), Launch("new", previous: "old")];
        await Task.WhenAll(hosts.Select(host => host.ReadyAsync()));
        await HostCluster.WaitUntilAllUpAsync(hosts, WaitTimeout);
        using var end = new CancellationTokenSource();
        var traffic = TrackAsync(hosts, end.Token);

        foreach (var host in hosts[..2])
            await RotateAsync(host, "new", previous: "old", "Reloaded --", count: 6);

        // A webhook that was signed before the last reload may still be in flight.
        var earlier = Enumerable.Range(0, Volatile.Read(ref _tracked)).Select(number => $"user{number}").ToList();
        await Expect.UntilAsync(() => !earlier.Except(_events.Select(one => one.Key)).Any(), "the earlier webhooks to arrive");
        _generation = "new";

        // A request with the old API key may still be in flight. It has been answered when the next one begins.
        var begun = Volatile.Read(ref _tracked);
        await Expect.UntilAsync(() => Volatile.Read(ref _tracked) > begun || traffic.IsCompleted, "a request with the new API key");
        foreach (var host in hosts)
            await RotateAsync(host, "new", previous: null, "Removed --previous-", count: 3);
        await end.CancelAsync();
        await traffic;
        Array.ForEach(hosts, host => UseApiKey(host, "new"));

        var (newcomer, outdated) = (Launch("new", previous: null), Launch("old", previous: null));
        await newcomer.ReadyAsync();
        await HostCluster.WaitForCountAsync([.. hosts, newcomer], Room, _tracked, WaitTimeout);
        await Expect.UntilAsync(() => _events.Select(one => one.Key).Distinct().Count() == _tracked, "a webhook for each join");
        await outdated.ExitedAsync();
        await Expect.UntilAsync(() => outdated.Log.Contains("another value", StringComparison.Ordinal), "a refusal");
        foreach (var host in hosts)
            Assert.Equal(HttpStatusCode.Unauthorized, await PutAsync(host, "late", "old"));
        Assert.Equal(0, _badSignatures);
        Assert.Equal(["joined"], _events.Select(one => one.Event).Distinct());

        var logs = string.Join('\n', _hosts.Select(host => host.Log));
        Assert.Contains("WebhookSender", logs, StringComparison.Ordinal);
        Assert.DoesNotContain(" is down", logs, StringComparison.Ordinal);
        Assert.All(Names.SelectMany(name => new[] { Secret(name, "old"), Secret(name, "new") }).Append(UrlSecret), secret =>
            Assert.DoesNotContain(secret, logs, StringComparison.Ordinal)
        );
    }

    private static string Secret(string name, string generation) =>
        Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(name + generation)));

    private static void UseApiKey(HostProcess host, string generation) =>
        host.Http.DefaultRequestHeaders.Authorization = new("Bearer", Secret("API_KEY", generation));

    private static async Task<HttpStatusCode> PutAsync(HostProcess host, string key, string generation)
    {
        using var request = new HttpRequestMessage(HttpMethod.Put, WebServer.PathOf(Room, key, "?lease=1h"));
        request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", Secret("API_KEY", generation));
        using var response = await host.Http.SendAsync(request);
        return response.StatusCode;
    }

    private HostProcess Launch(string current, string? previous)
    {
        string[] seeds = [.. _hosts.Take(1).Select(host => host.NodeAddress)];
        var host = HostProcess.Launch(
            new HostProcessOptions(
                FreePorts.Take(),
                FreePorts.Take(),
                seeds,
                "--webhook-url",
                $"{_backend.Urls.Single()}/hook?key={UrlSecret}"
            )
            {
                Variables = WriteFiles(_hosts.Count, current, previous),
            }
        );
        UseApiKey(host, current);
        _hosts.Add(host);
        return host;
    }

    /// <returns>The variables that name the files.</returns>
    private Dictionary<string, string> WriteFiles(int host, string current, string? previous)
    {
        Dictionary<string, string> variables = [];
        foreach (var name in Names)
        {
            Write($"PRESENCE_PREVIOUS_{name}_FILE", previous is null ? "" : Secret(name, previous));
            Write($"PRESENCE_{name}_FILE", Secret(name, current));
        }

        return variables;

        void Write(string variable, string secret) =>
            File.Move(
                _folder.Write("new", secret + "\n"),
                variables[variable] = Path.Combine(_folder.FullName, $"{host}-{variable}"),
                true
            );
    }

    private async Task RotateAsync(HostProcess host, string current, string? previous, string logged, int count)
    {
        WriteFiles(_hosts.IndexOf(host), current, previous);
        await Expect.UntilAsync(() => host.Log.Split(logged).Length > count, $"{host.Name} to reload its secrets");
    }

    private async Task TrackAsync(HostProcess[] hosts, CancellationToken end)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (!end.IsCancellationRequested && await pace.WaitForNextTickAsync(CancellationToken.None))
        {
            Assert.Equal(HttpStatusCode.OK, await PutAsync(hosts[_tracked % hosts.Length], $"user{_tracked++}", _generation));
        }
    }

    private async Task<IResult> ReceiveAsync(HttpRequest request)
    {
        var key = Convert.FromBase64String(Secret("WEBHOOK_SECRET", _generation));
        var body = await new StreamReader(request.Body).ReadToEndAsync();
        var signed = Encoding.UTF8.GetBytes($"{request.Headers["webhook-id"]}.{request.Headers["webhook-timestamp"]}.{body}");
        if (
            !$"{request.Headers["webhook-signature"]}".Split(' ').Contains($"v1,{Convert.ToBase64String(HMACSHA256.HashData(key, signed))}")
        )
        {
            Interlocked.Increment(ref _badSignatures);
        }

        // Makes a Host log the webhook's URL.
        if (Interlocked.Increment(ref _webhooks) == 1)
            return Results.StatusCode(StatusCodes.Status503ServiceUnavailable);

        foreach (var one in JsonNode.Parse(body)!["data"]!["events"]!.AsArray().Where(one => one!["key"] is not null))
        {
            _events.Enqueue(((string)one!["event"]!, (string)one["key"]!));
        }

        return Results.Ok();
    }
}
