using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;
using PresenceTracker.Configuration;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Security;

/// <summary>
/// TLS between nodes that trust only their own certificate authority. The operating system's trust store would admit anyone who can buy a
/// certificate. Both sides of a connection present a certificate and validate the other's. Immutable and thread-safe.
/// </summary>
internal sealed class NodeTls
{
    private static readonly TimeSpan LastMonth = TimeSpan.FromDays(30);

    private readonly X509Certificate2 _certificate;
    private readonly X509Certificate2Collection _authorities;

    // Akka.Remote sends the node's own certificate alone. So each finds those between that and the authority in its own file, as its issuer
    // has written it.
    private readonly X509Certificate2Collection _between;

    private NodeTls(X509Certificate2 certificate, X509Certificate2Collection authorities, X509Certificate2Collection between) =>
        (_certificate, _authorities, _between) = (certificate, authorities, between);

    /// <summary>Reads the files that the settings name.</summary>
    /// <param name="faults">What of them cannot be used is added here.</param>
    /// <returns>Null if the settings name none, or there are faults.</returns>
    public static NodeTls? Load(PresenceSettings settings, List<ConfigurationFault> faults)
    {
        if (settings is not { TlsCertificate: { } certificateFile, TlsKey: { } keyFile, TlsAuthority: { } authorityFile })
        {
            return null;
        }

        var certificateText = Read("presence.tls.certificate", certificateFile, faults);
        var keyText = Read("presence.tls.key", keyFile, faults);
        var authorityText = Read("presence.tls.authority", authorityFile, faults);
        var authorities = authorityText is null ? null : AuthoritiesIn(authorityText, authorityFile, faults);
        if (
            certificateText is null
            || keyText is null
            || authorities is null
            || CertificatesIn(certificateText, keyText, certificateFile, keyFile, faults) is not var (certificate, between)
        )
        {
            return null;
        }

        if (FaultOf(certificate, authorities, between) is { } untrusted)
        {
            const string allowed =
                "a currently valid certificate signed by a certificate authority in presence.tls.authority; intermediate certificates can "
                + "be in either file";
            faults.Add(new ConfigurationFault("presence.tls.certificate", $"{certificateFile} ({untrusted})", allowed));
            return null;
        }

        return new NodeTls(certificate, authorities, between);
    }

    /// <summary>Looks whether the certificate can be read that Akka's own settings name, as Akka.Remote will.</summary>
    public static void CheckAkkas(Config config, PresenceSettings settings, List<ConfigurationFault> faults)
    {
        const string certificate = "akka.remote.dot-netty.tcp.ssl.certificate";
        if (!settings.HasTlsOfAkka || config.GetString($"{certificate}.path", "") is not { Length: > 0 } file)
        {
            return;
        }

        // Then Akka.Remote does not read the path, or reads a folder, of which it says itself what is wrong.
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
            X509CertificateLoader.LoadPkcs12FromFile(file, config.GetString($"{certificate}.password", "")).Dispose();
        }
        catch (Exception unusable) when (unusable is IOException or UnauthorizedAccessException or CryptographicException)
        {
            faults.Add(
                new ConfigurationFault(
                    $"{certificate}.path",
                    $"{file} ({unusable.Message})",
                    "a PKCS #12 file that can be read with ssl.certificate.password, or a folder"
                )
            );
        }
    }

    /// <summary>
    /// Warns each day of the last month of the certificate, or of one that it hangs on. They are read at the start alone, and without them
    /// a node finds no other.
    /// </summary>
    /// <param name="stopped">Ends it.</param>
    public async Task WarnOfEndAsync(ActorSystem system, Task stopped)
    {
        using var chain = NewChain(_authorities, _between);
        chain.Build(_certificate);
        var first = chain.ChainElements.Select(link => link.Certificate).MinBy(certificate => certificate.NotAfter)!;
        var (subject, end) = (first.Subject, first.NotAfter);
        var log = Logging.GetLogger(system, typeof(NodeTls)).AsLogger();
        while (!stopped.IsCompleted)
        {
            if (end - DateTime.Now < LastMonth)
            {
                log.CertificateExpiring(subject, end.ToUniversalTime());
            }

            await stopped.WaitAsync(TimeSpan.FromDays(1)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public DotNettySslSetup ToSetup() => new(_certificate, suppressValidation: false, requireMutualAuthentication: true, IsTrusted);

    /// <summary>Why a node with this certificate is not let in; null if it is.</summary>
    /// <param name="sent">What it has sent beside the certificate.</param>
    public string? FaultOf(X509Certificate2 certificate, X509Chain? sent) =>
        FaultOf(certificate, _authorities, [.. _between, .. sent?.ChainPolicy.ExtraStore ?? []]);

    private static string? Read(string key, string file, List<ConfigurationFault> faults)
    {
        try
        {
            return File.ReadAllText(file);
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            faults.Add(new ConfigurationFault(key, $"{file} ({unreadable.Message})", "a readable file"));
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
            // As good as none.
        }

        if (authorities.Count > 0)
        {
            return authorities;
        }

        faults.Add(new ConfigurationFault("presence.tls.authority", file, "a PEM file with certificate authority certificates"));
        return null;
    }

    /// <returns>The first certificate, with its key, and all that the file has.</returns>
    private static (X509Certificate2 Own, X509Certificate2Collection All)? CertificatesIn(
        string text,
        string key,
        string file,
        string keyFile,
        List<ConfigurationFault> faults
    )
    {
        try
        {
            var certificate = X509Certificate2.CreateFromPem(text, key);
            var all = new X509Certificate2Collection();
            all.ImportFromPem(text);
            if (!OperatingSystem.IsWindows())
            {
                return (certificate, all);
            }

            // There TLS takes no key that is in memory alone.
            using (certificate)
            {
                return (X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), password: null), all);
            }
        }
        catch (Exception unusable) when (unusable is CryptographicException or ArgumentException)
        {
            const string allowed = "a PEM certificate file, with its unencrypted PEM private key in presence.tls.key";
            faults.Add(new ConfigurationFault("presence.tls.certificate", $"{file} with {keyFile} ({unusable.Message})", allowed));
            return null;
        }
    }

    private bool IsTrusted(X509Certificate2? certificate, X509Chain? sent, string peer, SslPolicyErrors errors, ILoggingAdapter log) =>
        certificate is not null && FaultOf(certificate, sent) is null;

    /// <summary>Why the certificate is not one that these authorities have signed, and valid now; null if it is.</summary>
    /// <param name="between">Where intermediate authorities may be found.</param>
    private static string? FaultOf(X509Certificate2 certificate, X509Certificate2Collection authorities, X509Certificate2Collection between)
    {
        using var chain = NewChain(authorities, between);
        if (chain.Build(certificate))
            return null;

        // It may be the authority that has expired, and not the certificate. On Windows nothing is wrong with any of them where one is
        // missing.
        var faulty = chain.ChainElements.Where(link => link.ChainElementStatus.Length > 0).DefaultIfEmpty(chain.ChainElements[^1]);
        return string.Join(
            "; ",
            faulty.Select(link =>
                $"{link.Certificate.Subject}, signed by {link.Certificate.Issuer}, valid from "
                + $"{link.Certificate.NotBefore.ToUniversalTime():u} until {link.Certificate.NotAfter.ToUniversalTime():u}: "
                + string.Join(
                    ", ",
                    (link.ChainElementStatus is { Length: > 0 } own ? own : chain.ChainStatus).Select(status => status.Status)
                )
            )
        );
    }

    private static X509Chain NewChain(X509Certificate2Collection authorities, X509Certificate2Collection between)
    {
        var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.CustomTrustStore.AddRange(authorities);

        // An authority of one's own publishes no list of what it has revoked; and nothing is fetched because a stranger's certificate says
        // so.
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.DisableCertificateDownloads = true;
        chain.ChainPolicy.ExtraStore.AddRange(between);
        return chain;
    }
}
