using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.Benchmarks.Deployments;

/// <summary>Receives the webhooks, and redirects clients that need a URL to the server that the balancer chooses.</summary>
internal sealed class Backend
{
    private readonly ConcurrentDictionary<string, bool> _came = new();
    private readonly ConcurrentDictionary<string, bool> _went = new();
    private readonly string _url = $"http://127.0.0.1:{Ports.Free()}";

    public string HubUrl => $"{_url}/hub";

    public string[] WebhookArguments =>
        ["--webhook-url", $"{_url}/webhook", "--webhook-secret", Convert.ToBase64String("the secret of the deploy benchmark"u8)];

    public int ReportedOnline => _came.Count;

    public int ReportedGone => _went.Count;

    public void ForgetGone() => _went.Clear();

    public Task StartAsync(Balancer balancer)
    {
        var builder = WebApplication.CreateSlimBuilder(["--urls", _url]);
        builder.Logging.ClearProviders();
        var app = builder.Build();
        app.MapGet("/hub", (HttpRequest request) => TypedResults.Redirect($"{balancer.Assign().Url}/hubs/presence{request.QueryString}"));
        app.MapPost("/webhook", (Webhook webhook) =>
        {
            foreach (var change in webhook.Data.Events.Where(change => change.KeyChange is not null && !IsProbe(change.Key!)))
                (change.KeyChange == "went" ? _went : _came)[change.Key!] = true;
        });
        return app.StartAsync();
    }

    private static bool IsProbe(string key) => key.StartsWith(ProbeClient.KeyPrefix, StringComparison.Ordinal);

    internal sealed record Webhook(Batch Data);

    internal sealed record Batch(Change[] Events);

    internal sealed record Change(string? Key, string? KeyChange);
}
