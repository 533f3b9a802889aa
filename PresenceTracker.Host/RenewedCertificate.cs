using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Host;

/// <summary>
/// Serves HTTPS with the certificate that is in its file now. For the addresses of <c>--urls</c> Kestrel reads it at the start alone, and a
/// node that runs for longer than the certificate lasts would lose all clients. Thread-safe.
/// </summary>
internal sealed partial class RenewedCertificate(string file, string? keyFile, string? password, ILogger logger, TimeProvider clock)
{
    // Each new connection may look.
    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly LogThrottle _logThrottle = new();
    private byte[] _read = Read(file, keyFile);
    private long _lookedAt = clock.GetTimestamp();
    private volatile SslStreamCertificateContext? _renewed;

    /// <summary>For all addresses that have the default certificate.</summary>
    public static void Follow(KestrelServerOptions kestrel, IConfiguration configuration)
    {
        // Kestrel has no such callback for HTTP/3.
        var kestrels = configuration.GetSection("Kestrel");
        if (
            kestrels
                .AsEnumerable()
                .Any(setting =>
                    setting.Key.EndsWith(":Protocols", StringComparison.OrdinalIgnoreCase)
                    && setting.Value?.Contains('3', StringComparison.Ordinal) == true
                )
        )
            return;

        kestrel.ConfigureHttpsDefaults(https =>
        {
            var given = kestrels.GetSection("Certificates:Default");
            var (path, key) = (PathOf(given["Path"]), PathOf(given["KeyPath"]));
            if (path is null || FirstIn(path, given["Password"]) is not { } first)
                return;

            var certificate = new RenewedCertificate(
                path,
                key,
                given["Password"],
                kestrel.ApplicationServices.GetRequiredService<ILogger<RenewedCertificate>>(),
                TimeProvider.System
            );
            https.OnAuthenticate = (_, connection) =>
            {
                // An address may have a certificate of its own.
                if (connection.ServerCertificateContext?.TargetCertificate.Thumbprint == first && certificate.Renewed() is { } renewed)
                    connection.ServerCertificateContext = renewed;
            };
        });
    }

    private static string? PathOf(string? path) => string.IsNullOrEmpty(path) ? null : Path.Combine(AppContext.BaseDirectory, path);

    /// <returns>The thumbprint of the certificate that Kestrel has read; null if it is for Kestrel to say what is wrong.</returns>
    private static string? FirstIn(string file, string? password)
    {
        try
        {
            using var first =
                X509Certificate2.GetCertContentType(file) == X509ContentType.Pkcs12
                    ? X509CertificateLoader.LoadPkcs12FromFile(file, password)
                    : X509CertificateLoader.LoadCertificateFromFile(file);
            return first.Thumbprint;
        }
        catch (Exception unusable) when (unusable is IOException or UnauthorizedAccessException or CryptographicException)
        {
            return null;
        }
    }

    // Not the times of the files: Kubernetes changes a link.
    private static byte[] Read(string file, string? keyFile) =>
        [.. File.ReadAllBytes(file), .. keyFile is null ? [] : File.ReadAllBytes(keyFile)];

    /// <returns>Null while the file is as it was at the start.</returns>
    public SslStreamCertificateContext? Renewed()
    {
        // One looks, and the others have what there is: to find who has signed a certificate may take seconds.
        if (!_gate.TryEnter())
            return _renewed;

        try
        {
            if (clock.GetElapsedTime(_lookedAt) < LookInterval)
                return _renewed;

            _lookedAt = clock.GetTimestamp();
            if (Read(file, keyFile) is var read && !read.AsSpan().SequenceEqual(_read))
            {
                _renewed = Load();
                _read = read;
                IsRenewed(file, _renewed.TargetCertificate.NotAfter.ToUniversalTime());
            }
        }
        catch (Exception unusable)
            when (unusable is IOException or UnauthorizedAccessException or CryptographicException or InvalidOperationException)
        {
            // Perhaps one of the two files has yet to be written.
            if (_logThrottle.ShouldLog(unusable.Message))
                NotRenewed(file, unusable.Message);
        }
        finally
        {
            _gate.Exit();
        }

        return _renewed;
    }

    private SslStreamCertificateContext Load()
    {
        if (keyFile is null)
        {
            var all = X509CertificateLoader.LoadPkcs12CollectionFromFile(file, password);
            return SslStreamCertificateContext.Create(all.First(certificate => certificate.HasPrivateKey), all);
        }

        X509Certificate2Collection chain = [];
        chain.ImportFromPemFile(file);
        using var certificate = password is null
            ? X509Certificate2.CreateFromPemFile(file, keyFile)
            : X509Certificate2.CreateFromEncryptedPemFile(file, password, keyFile);

        // On Windows TLS takes no key that was not imported.
        return SslStreamCertificateContext.Create(
            X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), password: null),
            chain
        );
    }

    [LoggerMessage(4306, LogLevel.Information, "Reloaded the HTTPS certificate from {File}. It expires at {End:u}")]
    private partial void IsRenewed(string file, DateTime end);

    [LoggerMessage(4307, LogLevel.Warning, "Failed to reload the HTTPS certificate from {File}. Keeping the current one: {Fault}")]
    private partial void NotRenewed(string file, string fault);
}
