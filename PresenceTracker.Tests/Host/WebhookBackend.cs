using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using PresenceTracker.Simulator.Reporting;

namespace PresenceTracker.Tests.Host;

/// <summary>A local webhook receiver that verifies requests according to Standard Webhooks.</summary>
internal sealed class WebhookBackend : IAsyncDisposable
{
    public const string Secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";

    private readonly WebApplication _app;
    private readonly ReceiverState _onlineKeys = new();
    private int _failures;
    private int _failureStatus;
    private int _bytesMax;

    private WebhookBackend(WebApplication app) => _app = app;

    /// <summary>The arguments that make a Host send webhooks to this receiver.</summary>
    public string[] Arguments =>
        [
            "--webhook-url",
            $"{_app.Urls.Single().Replace("//", "//hook:p%40ss@", StringComparison.Ordinal)}/presence",
            "--webhook-secret",
            Secret,
        ];

    /// <summary>The joins, updates and leaves, in order of arrival.</summary>
    public ConcurrentQueue<JsonObject> Events { get; } = new();

    /// <summary>The reset events.</summary>
    public ConcurrentQueue<JsonObject> Resets { get; } = new();

    /// <summary>The id of each request, including rejected ones.</summary>
    public ConcurrentQueue<string> Requests { get; } = new();

    /// <summary>While this is set, every request is answered with 503.</summary>
    public bool IsDown { get; set; }

    /// <summary>The keys that are online for a receiver that follows the manual, each as <c>topic/key</c>.</summary>
    public List<string> Online
    {
        get
        {
            lock (_onlineKeys)
                return [.. _onlineKeys.Online];
        }
    }

    /// <summary>The ids under which two different events have arrived.</summary>
    public IEnumerable<string> ReusedIds =>
        from change in Events
        group $"{change["event"]} {change["topic"]} {change["key"]} {change["ref"]}" by (string)change["id"]! into sameId
        where sameId.Distinct().Count() > 1
        select sameId.Key;

    /// <param name="certificate">For HTTPS; null for HTTP.</param>
    public static async Task<WebhookBackend> StartAsync(
        int failures = 0,
        int failureStatus = StatusCodes.Status503ServiceUnavailable,
        int bytesMax = int.MaxValue,
        X509Certificate2? certificate = null,
        string address = "127.0.0.1"
    )
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls(certificate is null ? $"http://{address}:0" : $"https://{address}:0");
        if (certificate is not null)
            builder
                .WebHost.UseKestrelHttpsConfiguration()
                .ConfigureKestrel(kestrel => kestrel.ConfigureHttpsDefaults(https => https.ServerCertificate = certificate));
        builder.Logging.ClearProviders();
        var app = builder.Build();
        var backend = new WebhookBackend(app)
        {
            _failures = failures,
            _failureStatus = failureStatus,
            _bytesMax = bytesMax,
        };
        app.MapPost("/presence", backend.ReceiveAsync);
        await app.StartAsync().InTime();
        return backend;
    }

    public IEnumerable<(string Event, string Key)> KindsAndKeys =>
        Events.Select(change => ((string)change["event"]!, (string)change["key"]!));

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private async Task<IResult> ReceiveAsync(HttpRequest request)
    {
        var body = await new StreamReader(request.Body).ReadToEndAsync();
        var signed = $"{request.Headers["webhook-id"]}.{request.Headers["webhook-timestamp"]}.{body}";
        var signature = HMACSHA256.HashData(Convert.FromBase64String(Secret["whsec_".Length..]), Encoding.UTF8.GetBytes(signed));
        Assert.Equal($"v1,{Convert.ToBase64String(signature)}", $"{request.Headers["webhook-signature"]}");
        Assert.Equal($"Basic {Convert.ToBase64String("hook:p@ss"u8)}", $"{request.Headers.Authorization}");
        Requests.Enqueue($"{request.Headers["webhook-id"]}");
        if (body.Length > _bytesMax)
            return Results.StatusCode(StatusCodes.Status413PayloadTooLarge);
        if (IsDown || Interlocked.Decrement(ref _failures) >= 0)
            return Results.StatusCode(_failureStatus);

        foreach (var change in JsonNode.Parse(body)!["data"]!["events"]!.AsArray())
        {
            ApplyToOnlineKeys(change!);
            ((string)change!["event"]! == "reset" ? Resets : Events).Enqueue(change.AsObject());
        }

        return Results.Ok();
    }

    private void ApplyToOnlineKeys(JsonNode change)
    {
        var (id, at) = ((string)change["id"]!, change["at"]!.GetValue<DateTimeOffset>().ToUnixTimeMilliseconds());
        var came = change["keyChange"] is { } keyChange ? (string)keyChange! == "came" : (bool?)null;
        lock (_onlineKeys)
        {
            if ((string)change["event"]! == "reset")
                _onlineKeys.Reset(id, at);
            else
                _onlineKeys.Apply(id, ReceiverState.NameOf((string)change["topic"]!, (string)change["key"]!), came, at);
        }
    }
}
