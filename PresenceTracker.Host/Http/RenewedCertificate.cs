using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Host.Http;

/// <summary>
/// Reloads the HTTPS certificate when its file changes. For the addresses in <c>--urls</c>, Kestrel reads it only at startup, so a
/// long-running node would serve an expired certificate. Thread-safe.
/// </summary>
internal sealed partial class RenewedCertificate(string file, string? keyFile, string? password, ILogger logger, TimeProvider clock)
{
    // New connections trigger a check of the files, at most this often.
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly LogThrottle _logThrottle = new(clock);
    private byte[] _contents = Read(file, keyFile);
    private long _checkedAt = clock.GetTimestamp();
    private volatile SslStreamCertificateContext? _renewed;

    /// <summary>Enables reloading on every endpoint that uses the default certificate.</summary>
    public static void EnableReload(KestrelServerOptions kestrel, IConfiguration configuration)
    {
        // Kestrel does not support OnAuthenticate with HTTP/3.
        var section = configuration.GetSection("Kestrel");
        var protocols = section.AsEnumerable().Where(setting => setting.Key.EndsWith(":Protocols", StringComparison.OrdinalIgnoreCase));
        if (protocols.Any(setting => setting.Value?.Contains('3', StringComparison.Ordinal) == true))
            return;

        kestrel.ConfigureHttpsDefaults(https =>
        {
            var given = section.GetSection("Certificates:Default");
            var (path, key) = (PathOf(given["Path"]), PathOf(given["KeyPath"]));
            if (path is null || ThumbprintOf(path, given["Password"]) is not { } initial)
                return;

            var log = kestrel.ApplicationServices.GetRequiredService<ILogger<RenewedCertificate>>();
            var certificate = new RenewedCertificate(path, key, given["Password"], log, HostProgram.Clock);
            https.OnAuthenticate = (_, connection) =>
            {
                // Skip endpoints that have their own certificate.
                if (connection.ServerCertificateContext?.TargetCertificate.Thumbprint == initial && certificate.Renewed() is { } renewed)
                    connection.ServerCertificateContext = renewed;
            };
        });
    }

    /// <summary>Resolves a path in Kestrel's settings against the program's folder. Null if it is not set.</summary>
    public static string? PathOf(string? path) => string.IsNullOrEmpty(path) ? null : Path.Combine(AppContext.BaseDirectory, path);

    /// <returns>Null if the file cannot be loaded. Kestrel then reports the error.</returns>
    private static string? ThumbprintOf(string file, string? password)
    {
        try
        {
            using var initial =
                X509Certificate2.GetCertContentType(file) == X509ContentType.Pkcs12
                    ? X509CertificateLoader.LoadPkcs12FromFile(file, password)
                    : X509CertificateLoader.LoadCertificateFromFile(file);
            return initial.Thumbprint;
        }
        catch (Exception unusable) when (unusable is IOException or UnauthorizedAccessException or CryptographicException)
        {
            return null;
        }
    }

    // Changes are detected by content and not by timestamp, because Kubernetes swaps a symbolic link.
    private static byte[] Read(string file, string? keyFile) =>
        [.. File.ReadAllBytes(file), .. keyFile is null ? [] : File.ReadAllBytes(keyFile)];

    /// <returns>The latest valid certificate; null if it has not changed since startup.</returns>
    public SslStreamCertificateContext? Renewed()
    {
        // Other connections use the current certificate instead of waiting, because building a chain can take seconds.
        if (!_gate.TryEnter())
            return _renewed;

        try
        {
            if (clock.GetElapsedTime(_checkedAt) < CheckInterval)
                return _renewed;

            _checkedAt = clock.GetTimestamp();
            if (Read(file, keyFile) is var contents && !contents.AsSpan().SequenceEqual(_contents))
            {
                _renewed = Load();
                _contents = contents;
                LogReloaded(file, _renewed.TargetCertificate.NotAfter.ToUniversalTime());
            }
        }
        catch (Exception unusable)
            when (unusable is IOException or UnauthorizedAccessException or CryptographicException or InvalidOperationException)
        {
            // Only one of the two files may have been replaced so far. The next check retries.
            if (_logThrottle.ShouldLog(unusable.Message))
                LogReloadFailed(file, unusable.Message);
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

        // On Windows, TLS cannot use an ephemeral PEM key, so import it through PKCS #12.
        var imported = X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), password: null);
        return SslStreamCertificateContext.Create(imported, chain);
    }

    [LoggerMessage(4306, LogLevel.Information, "Reloaded the HTTPS certificate from {File}. It expires at {End:u}")]
    private partial void LogReloaded(string file, DateTime end);

    [LoggerMessage(4307, LogLevel.Warning, "Failed to reload the HTTPS certificate from {File}. Keeping the current one: {Fault}")]
    private partial void LogReloadFailed(string file, string fault);
}
