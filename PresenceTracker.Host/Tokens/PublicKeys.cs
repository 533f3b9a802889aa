using System.Net.Http.Headers;
using PresenceTracker.Host.Http;

namespace PresenceTracker.Host.Tokens;

/// <summary>Keeps the public keys of all issuers up to date. They are kept apart, so that one issuer cannot sign for another.</summary>
internal sealed class PublicKeys : BackgroundService
{
    private const int DocumentBytesMax = 1024 * 1024;

    // Long enough for the cold start of a serverless issuer. Requests do not wait this long.
    private static readonly TimeSpan FetchTimeout = TimeSpan.FromMinutes(1);

    private readonly HttpClient _http;
    private readonly IssuerKeys[] _sources;

    public PublicKeys(TokenSettings settings, TimeProvider time, ILogger<IssuerKeys> logger)
    {
        _http = new HttpClient(new ReconnectingHandler(FetchTimeout))
        {
            MaxResponseContentBufferSize = DocumentBytesMax,
            Timeout = FetchTimeout,
        };

        // Web application firewalls block requests without a User-Agent header.
        _http.DefaultRequestHeaders.UserAgent.Add(new ProductInfoHeaderValue(HostProgram.Name, HostProgram.Version));
        _sources = [.. settings.KeySources.Select(source => new IssuerKeys(source, settings, _http, time, logger))];
    }

    /// <summary>Null once every source has been loaded.</summary>
    public string? WhyNotLoaded => _sources.Select(source => source.WhyNotLoaded).FirstOrDefault(reason => reason is not null);

    /// <returns>Null if no source applies to the issuer.</returns>
    public IssuerKeys? For(string issuer) => _sources.FirstOrDefault(source => source.AppliesTo(issuer));

    public Task RefreshAsync() => Task.WhenAll(_sources.Select(source => source.RefreshAsync()));

    public override void Dispose()
    {
        base.Dispose();
        _http.Dispose();
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        Task.WhenAll(_sources.Select(source => source.RunAsync(stoppingToken)));
}
