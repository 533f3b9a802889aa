using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor.Setup;
using Akka.Remote.Transport.DotNetty;

namespace PresenceTracker.Tests.Cluster;

/// <summary>A certificate authority that writes node certificates to a temporary folder. Disposing it deletes the folder.</summary>
internal sealed class TestAuthority : IDisposable
{
    private static readonly DateTimeOffset Yesterday = DateTimeOffset.UtcNow.AddDays(-1);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("presence-authority-");
    private readonly X509Certificate2 _certificate;

    // The intermediate CA's certificate, if any, which is appended to each node's certificate file.
    private readonly string _intermediate = "";

    /// <param name="issuer">The root CA that nodes trust, if this is an intermediate CA. Null creates a root CA.</param>
    /// <param name="until">When a root CA's certificate expires.</param>
    public TestAuthority(TestAuthority? issuer = null, DateTimeOffset? until = null)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN=authority {_folder.Name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(certificateAuthority: true, false, 0, critical: true));
        if (issuer is null)
        {
            _certificate = request.CreateSelfSigned(Yesterday, until ?? Yesterday.AddDays(9));
        }
        else
        {
            using var signed = request.Create(issuer._certificate, Yesterday, Yesterday.AddDays(9), RandomNumberGenerator.GetBytes(8));
            _certificate = signed.CopyWithPrivateKey(key);
            _intermediate = _certificate.ExportCertificatePem();
        }

        File.WriteAllText(AuthorityFile, (issuer?._certificate ?? _certificate).ExportCertificatePem());
    }

    public string AuthorityFile => PathOf("ca.crt");

    /// <summary>Creates a node's actor system. It uses the given TLS setup, or else the TLS settings in the HOCON.</summary>
    public static ActorSystem CreateSystem(string hocon, DotNettySslSetup? tls = null)
    {
        var config = ConfigurationFactory.ParseString($"akka {{ stdout-loglevel = OFF, loggers = [] }}\n{hocon}");
        var setup = ActorSystemSetup.Create(
            BootstrapSetup.Create().WithConfig(PresenceConfig.ForNewSystem(new RemotingAddress("127.0.0.1", 0), config))
        );
        tls ??= PresenceConfig.TlsFor(config);
        return ActorSystem.Create("presence", tls is null ? setup : setup.WithSetup(tls));
    }

    /// <summary>Issues a node certificate, and returns the HOCON that uses it.</summary>
    /// <param name="trusted">The CA that the node trusts. Defaults to this one.</param>
    /// <param name="until">When the certificate expires.</param>
    public string Settings(TestAuthority? trusted = null, DateTimeOffset? until = null)
    {
        var (certificate, key) = Write(Path.GetRandomFileName(), until ?? Yesterday.AddDays(8));
        return $$"""
            presence.tls {
              certificate = "{{certificate}}"
              key = "{{key}}"
              authority = "{{(trusted ?? this).AuthorityFile}}"
            }
            """;
    }

    /// <summary>Writes a new certificate and its key, replacing any files with that name.</summary>
    /// <returns>The paths of the two files.</returns>
    public (string Certificate, string Key) Write(string name, DateTimeOffset until)
    {
        using var certificate = Issue(until);
        using var key = certificate.GetECDsaPrivateKey()!;
        File.WriteAllText(PathOf(name + ".crt"), $"{certificate.ExportCertificatePem()}\n{_intermediate}");
        File.WriteAllText(PathOf(name + ".key"), key.ExportPkcs8PrivateKeyPem());
        return (PathOf(name + ".crt"), PathOf(name + ".key"));
    }

    /// <summary>Issues a certificate with its private key, for use in a TLS handshake.</summary>
    public X509Certificate2 Sign(DateTimeOffset until)
    {
        // TLS on Windows cannot use a key that exists only in memory. Loading it from PKCS #12 puts it into a key store.
        using var certificate = Issue(until);
        return X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), password: null);
    }

    private X509Certificate2 Issue(DateTimeOffset until)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=node", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using var authorityKey = _certificate.GetECDsaPrivateKey()!;

        // Like openssl, this overload signs even if the CA's certificate has expired.
        using var signed = request.Create(
            _certificate.SubjectName,
            X509SignatureGenerator.CreateForECDsa(authorityKey),
            Yesterday,
            until,
            RandomNumberGenerator.GetBytes(8)
        );
        return signed.CopyWithPrivateKey(key);
    }

    /// <summary>A new folder with a certificate and its key, in one PKCS #12 file without a password.</summary>
    public string Pkcs12Folder()
    {
        using var certificate = Issue(Yesterday.AddDays(8));
        var folder = _folder.CreateSubdirectory(Path.GetRandomFileName());
        File.WriteAllBytes(Path.Combine(folder.FullName, "node.pfx"), certificate.Export(X509ContentType.Pkcs12));
        return PathOf(folder.Name);
    }

    /// <summary>Writes the CA's private key next to its certificate, where config/make-certificates expects it.</summary>
    public void WriteKey()
    {
        using var key = _certificate.GetECDsaPrivateKey()!;
        File.WriteAllText(PathOf("ca.key"), key.ExportPkcs8PrivateKeyPem());
    }

    /// <summary>Uses forward slashes on Windows too, because a backslash starts an escape sequence in HOCON.</summary>
    public string PathOf(string file) => Path.Combine(_folder.FullName, file).Replace('\\', '/');

    public void Dispose()
    {
        _certificate.Dispose();
        _folder.Delete(recursive: true);
    }
}
