using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Configuration;

/// <summary>
/// TLS between nodes that trust only their own certificate authority. The operating system's trust store would admit anyone who can buy a
/// certificate. Both sides of a connection present a certificate and validate the other's. Immutable and thread-safe.
/// </summary>
/// <param name="own">This node's certificate, with its private key.</param>
/// <param name="intermediates">From this node's certificate file. They validate peers too, because Akka.Remote sends only the leaf.</param>
internal sealed class NodeTls(X509Certificate2 own, X509Certificate2Collection authorities, X509Certificate2Collection intermediates)
{
    private const string CertificateKey = "presence.tls.certificate";

    private static readonly TimeSpan ExpiryWarningPeriod = TimeSpan.FromDays(30);

    // What importing a key fails with if no user profile is loaded (dotnet/runtime#59329): ERROR_FILE_NOT_FOUND, ERROR_ACCESS_DENIED,
    // NTE_PERM, NTE_BAD_KEYSET and NTE_TEMPORARY_PROFILE.
    private static readonly uint[] KeyStoreErrors = [0x80070002, 0x80070005, 0x80090010, 0x80090016, 0x80090024];

    /// <summary>Reads the files that the settings name.</summary>
    /// <param name="faults">Receives an error for each unusable file.</param>
    /// <returns>Null if TLS is not configured, or a file is unusable.</returns>
    public static NodeTls? Load(PresenceSettings settings, List<ConfigurationFault> faults)
    {
        if (settings is not { TlsCertificate: { } certificateFile, TlsKey: { } keyFile, TlsAuthority: { } authorityFile })
        {
            return null;
        }

        var certificateText = Read(CertificateKey, certificateFile, faults);
        var keyText = Read("presence.tls.key", keyFile, faults);
        var authorityText = Read("presence.tls.authority", authorityFile, faults);
        var authorities = authorityText is null ? null : AuthoritiesIn(authorityText, authorityFile, faults);
        if (certificateText is null || keyText is null || authorities is null)
        {
            return null;
        }

        X509Certificate2 certificate;
        X509Certificate2Collection intermediates = [];
        try
        {
            certificate = CertificateWithKey(certificateText, keyText);
            intermediates.ImportFromPem(certificateText);
        }
        catch (Exception unusable) when (unusable is CryptographicException or ArgumentException)
        {
            const string allowed = "a PEM certificate file, with its unencrypted PEM private key in presence.tls.key";
            faults.Add(CertificateKey, $"{certificateFile} with {keyFile} ({unusable.Message})", ExpectedFor(unusable, allowed));
            return null;
        }

        var tls = new NodeTls(certificate, authorities, intermediates);
        if (tls.ValidationErrorOf(certificate, sent: null) is { } untrusted)
        {
            const string allowed =
                "a currently valid certificate signed by a certificate authority in presence.tls.authority; intermediate certificates can "
                + "be in either file";
            faults.Add(CertificateKey, $"{certificateFile} ({untrusted})", allowed);
            return null;
        }

        return tls;
    }

    /// <summary>Checks that the certificate file in Akka.Remote's own TLS settings can be loaded.</summary>
    public static void CheckAkkaCertificate(Config config, PresenceSettings settings, List<ConfigurationFault> faults)
    {
        const string certificate = "akka.remote.dot-netty.tcp.ssl.certificate";
        if (!settings.IsAkkaTlsEnabled || config.GetString($"{certificate}.path", "") is not { Length: > 0 } file)
        {
            return;
        }

        // In these cases, Akka.Remote ignores the path, or reads a directory and reports its own errors.
        if (
            !string.IsNullOrWhiteSpace(config.GetString($"{certificate}.common-name", ""))
            || PresenceConfig.IsOn(config, $"{certificate}.use-thumbprint-over-file", faults)
            || PresenceConfig.IsOn(config, $"{certificate}.use-thumprint-over-file", faults)
            || Directory.Exists(file)
        )
        {
            return;
        }

        try
        {
            X509CertificateLoader.LoadPkcs12(File.ReadAllBytes(file), config.GetString($"{certificate}.password", "")).Dispose();
        }
        catch (Exception unusable) when (unusable is IOException or UnauthorizedAccessException or CryptographicException)
        {
            const string allowed = "a PKCS #12 file that can be read with ssl.certificate.password, or a folder";
            faults.Add($"{certificate}.path", $"{file} ({unusable.Message})", ExpectedFor(unusable, allowed));
        }
    }

    /// <summary>
    /// Warns daily during the last 30 days before a certificate in this node's chain expires. Certificates are only loaded at startup,
    /// and a node with an expired one cannot connect.
    /// </summary>
    /// <param name="stopped">The warnings stop when this task completes.</param>
    public async Task WarnBeforeExpiryAsync(ActorSystem system, Task stopped)
    {
        using var chain = NewChain();
        chain.Build(own);
        var firstToExpire = chain.ChainElements.Select(link => link.Certificate).MinBy(certificate => certificate.NotAfter)!;
        var (subject, expiry) = (firstToExpire.Subject, firstToExpire.NotAfter);
        var log = Logging.GetLogger(system, typeof(NodeTls)).AsLogger();
        var clock = ClockSetup.SystemClockOf(system);
        while (!stopped.IsCompleted)
        {
            if (expiry - clock.GetUtcNow() < ExpiryWarningPeriod)
            {
                log.CertificateExpiring(subject, expiry.ToUniversalTime());
            }

            await stopped.WaitAsync(TimeSpan.FromDays(1), clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public DotNettySslSetup ToSetup() => new(own, suppressValidation: false, requireMutualAuthentication: true, IsTrusted);

    /// <summary>Returns why a peer's certificate is not trusted, or null if it is.</summary>
    /// <param name="sent">The chain that the peer sent with its certificate.</param>
    public string? ValidationErrorOf(X509Certificate2 certificate, X509Chain? sent)
    {
        using var chain = NewChain();
        chain.ChainPolicy.ExtraStore.AddRange(sent?.ChainPolicy.ExtraStore ?? []);
        if (chain.Build(certificate))
            return null;

        // Report each failing link, because it may be an authority that expired. For an incomplete chain, Windows marks no link.
        var faulty = chain.ChainElements.Where(link => link.ChainElementStatus.Length > 0).DefaultIfEmpty(chain.ChainElements[^1]);
        return string.Join("; ", faulty.Select(link => $"{Describe(link.Certificate)}: {string.Join(", ", StatusesOf(link))}"));

        IEnumerable<X509ChainStatusFlags> StatusesOf(X509ChainElement link) =>
            (link.ChainElementStatus.Length > 0 ? link.ChainElementStatus : chain.ChainStatus).Select(status => status.Status);
    }

    public static string Describe(X509Certificate2 certificate) =>
        $"{certificate.Subject}, signed by {certificate.Issuer}, valid from {certificate.NotBefore.ToUniversalTime():u} "
        + $"until {certificate.NotAfter.ToUniversalTime():u}";

    /// <summary>Returns what is missing if Windows could not store a private key, and otherwise what is expected of the files.</summary>
    public static string ExpectedFor(Exception error, string expectedFiles) =>
        error is CryptographicException && KeyStoreErrors.Contains((uint)error.HResult)
            ? "an account with a loaded user profile, in which Windows stores the private key. In IIS, set Load User Profile to True for "
                + "the application pool. In App Service, set WEBSITE_LOAD_USER_PROFILE to 1"
            : expectedFiles;

    private static string? Read(string key, string file, List<ConfigurationFault> faults)
    {
        try
        {
            return File.ReadAllText(file);
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            faults.Add(key, $"{file} ({unreadable.Message})", "a readable file");
            return null;
        }
    }

    private static X509Certificate2Collection? AuthoritiesIn(string text, string file, List<ConfigurationFault> faults)
    {
        var authorities = new X509Certificate2Collection();
        try
        {
            authorities.ImportFromPem(text);
        }
        catch (CryptographicException)
        {
            // Reported below, like a file without certificates.
        }

        if (authorities.Count > 0)
        {
            return authorities;
        }

        faults.Add("presence.tls.authority", file, "a PEM file with certificate authority certificates");
        return null;
    }

    /// <returns>The first certificate in the text, with its private key.</returns>
    private static X509Certificate2 CertificateWithKey(string text, string key)
    {
        var certificate = X509Certificate2.CreateFromPem(text, key);
        if (!OperatingSystem.IsWindows())
        {
            return certificate;
        }

        // Schannel cannot use an ephemeral private key, so import the key again through PKCS #12.
        using (certificate)
        {
            return X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), password: null);
        }
    }

    private bool IsTrusted(X509Certificate2? certificate, X509Chain? sent, string peer, SslPolicyErrors errors, ILoggingAdapter log) =>
        certificate is not null && ValidationErrorOf(certificate, sent) is null;

    private X509Chain NewChain()
    {
        var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.CustomTrustStore.AddRange(authorities);

        // A private authority usually publishes no revocation list, and an untrusted certificate must not trigger downloads.
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.DisableCertificateDownloads = true;
        chain.ChainPolicy.ExtraStore.AddRange(intermediates);
        return chain;
    }
}
