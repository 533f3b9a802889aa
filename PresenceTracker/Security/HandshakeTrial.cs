using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;
using Microsoft.Extensions.Logging;
using PresenceTracker.Configuration;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Security;

/// <summary>
/// Tests whether a TLS handshake with a node succeeds. Akka.Remote terminates an actor system whose outbound handshake fails, and no
/// setting prevents that, so one node with a wrong certificate would stop every node that contacts it. Thread-safe.
/// </summary>
/// <param name="system">The start of a node's Akka.NET address: <c>protocol://system@</c>.</param>
internal sealed class HandshakeTrial(DotNettySslSetup setup, string system, TimeProvider time, ILogger log)
{
    // A peer on Windows rejects our certificate only after the handshake has completed on this side (dotnet/runtime#63676). A peer that
    // accepts it sends nothing, so we can only wait.
    private static readonly TimeSpan RejectionTimeout = TimeSpan.FromMilliseconds(500);

    private readonly LogThrottle _logThrottle = new(time);

    private readonly SslPolicyErrors _ignoredErrors =
        (setup.SuppressValidation ? SslPolicyErrors.RemoteCertificateChainErrors : SslPolicyErrors.None)
        | (setup.ValidateCertificateHostname ? SslPolicyErrors.None : SslPolicyErrors.RemoteCertificateNameMismatch);

    /// <returns>
    /// Null if the system does not use TLS, or loads its certificate from Akka.Remote's own settings, where we cannot access it.
    /// </returns>
    public static HandshakeTrial? For(ExtendedActorSystem system) =>
        system.Provider.DefaultAddress is { Protocol: "akka.ssl.tcp" } self
        && system.Settings.Setup.Get<DotNettySslSetup>() is { HasValue: true, Value: var setup }
            ? new HandshakeTrial(
                setup,
                $"{self.Protocol}://{self.System}@",
                ClockSetup.SystemClockOf(system),
                Logging.GetLogger(system, typeof(HandshakeTrial)).AsLogger()
            )
            : null;

    /// <param name="connected">A connected socket, which cannot be reused afterwards.</param>
    /// <param name="address">The peer's host and port.</param>
    public async Task<bool> SucceedsAsync(Socket connected, string address, CancellationToken cancellationToken)
    {
        string? error = null;
        var clientCertificate = setup.RequireMutualAuthentication ? setup.Certificate : null;
        try
        {
            var stream = new SslStream(new NetworkStream(connected));
            await using var streamLifetime = stream.ConfigureAwait(false);
            var options = new SslClientAuthenticationOptions
            {
                TargetHost = NodeAddress.HostOf(address),

                // The newest version that Akka.Remote supports. With TLS 1.3, the handshake would not report a rejected client
                // certificate.
                EnabledSslProtocols = SslProtocols.Tls12,
                LocalCertificateSelectionCallback = clientCertificate is null ? null : (_, _, _, _, _) => clientCertificate,
                RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                {
                    if (IsTrusted(certificate as X509Certificate2, chain, address, errors))
                        return true;

                    error = certificate is X509Certificate2 presented
                        ? $"its certificate is not trusted here: {ValidationErrorOf(presented, chain, errors)}"
                        : "it presented no certificate";
                    return false;
                },
            };
            await stream.AuthenticateAsClientAsync(options, cancellationToken).ConfigureAwait(false);
            if (clientCertificate is null || await StaysOpenAsync(stream).ConfigureAwait(false))
                return true;

            error = $"it closed the connection after the handshake, probably because {DistrustOf(clientCertificate)}";
        }
        catch (AuthenticationException failure) when (clientCertificate is not null)
        {
            // A peer on Linux rejects our certificate during the handshake, with an alert that names no reason.
            error ??= $"{failure.GetBaseException().Message}, possibly because {DistrustOf(clientCertificate)}";
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            error ??= failure.GetBaseException().Message;
        }

        if (_logThrottle.ShouldLog(address))
        {
            log.TlsHandshakeFailed(address, error);
        }
        return false;
    }

    private static string DistrustOf(X509Certificate2 own) =>
        $"it does not trust the certificate of this node: {own.Subject}, signed by {own.Issuer}, "
        + $"valid until {own.NotAfter.ToUniversalTime():u}";

    private async Task<bool> StaysOpenAsync(SslStream stream)
    {
        using var timeout = new CancellationTokenSource(RejectionTimeout, time);
        try
        {
            return await stream.ReadAsync(new byte[1], timeout.Token).ConfigureAwait(false) > 0;
        }
        catch (OperationCanceledException)
        {
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    // Only our own validator can give a reason. An application's validator returns just a boolean.
    private string ValidationErrorOf(X509Certificate2 certificate, X509Chain? chain, SslPolicyErrors errors) =>
        setup.CustomValidator?.Target is NodeTls tls && tls.ValidationErrorOf(certificate, chain) is { } failure
            ? $"{failure}. It must be currently valid and signed by a certificate authority in this node's presence.tls.authority"
            : $"{NodeTls.Describe(certificate)}: {errors}";

    // Mirrors the validation in Akka.Remote.
    private bool IsTrusted(X509Certificate2? certificate, X509Chain? chain, string address, SslPolicyErrors errors) =>
        setup.CustomValidator is { } validate
            ? validate(certificate, chain, system + address, errors, NoLogger.Instance)
            : (errors & ~_ignoredErrors) == SslPolicyErrors.None;
}
