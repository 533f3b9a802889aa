using Akka.Event;
using Akka.Remote.Transport.DotNetty;
using Microsoft.Extensions.Logging;
using PresenceTracker.Tests.Library.Messages;

namespace PresenceTracker.Tests.Cluster;

/// <summary>Mutual TLS between nodes, with a private certificate authority (CA).</summary>
public sealed class TlsTests : TlsTestBase
{
    [Fact]
    public async Task Nodes_with_certificates_from_the_same_CA_replicate()
    {
        var a = Start(Authority.Settings(), out _);
        var b = Start(Authority.Settings(), out _, seed: a.Self.Address);
        await b.Ready.InTime();
        await using var room = await b.SubscribeAsync("room:1");

        await a.TrackAsync("room:1", "alice", Owner.Connection("c1"));

        Assert.Equal(["alice"], (await room.NextAsync()).KeysJoined);
    }

    [Fact]
    public async Task Messages_larger_than_a_frame_arrive_over_TLS()
    {
        var a = Start(Authority.Settings(), out _);
        var b = Start(Authority.Settings(), out _, seed: a.Self.Address);
        await b.Ready.InTime();
        await using var room = await b.SubscribeMessagesAsync("room:1");
        var text = new string('x', 200_000);

        await a.PublishAsync("room:1", "text", text);

        Assert.Equal(text, (await room.TakeAsync(1))[0].As<string>());
    }

    [Fact]
    public async Task Incoming_node_with_a_certificate_from_another_CA_is_rejected()
    {
        var a = Start(Authority.Settings(), out var warnings);
        using var certificate = OtherAuthority.Sign(DateTimeOffset.UtcNow.AddDays(1));
        var b = Start(
            "akka.remote.dot-netty.tcp.enable-ssl = on",
            out _,
            seed: a.Self.Address,
            tls: new DotNettySslSetup(certificate, suppressValidation: true)
        );

        await warnings.WaitForAsync("TLS handshake fail");

        Assert.Single(a.Nodes);
        Assert.Single(b.Nodes);
    }

    /// <summary>By default, Akka.Remote terminates the actor system when an outbound TLS handshake fails.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Node_rejects_an_untrusted_seed_and_keeps_running(bool hasCertificate)
    {
        using var certificate = OtherAuthority.Sign(DateTimeOffset.UtcNow.AddDays(1));
        var untrusted = hasCertificate
            ? Start("akka.remote.dot-netty.tcp.enable-ssl = on", out _, tls: new DotNettySslSetup(certificate, suppressValidation: true))
            : Start("", out _);
        var a = Start(Authority.Settings(), out var warnings, seed: untrusted.Self.Address);

        await warnings.WaitForAsync("TLS handshake failed");
        var b = Start(Authority.Settings(), out _, seed: a.Self.Address);
        await b.Ready.InTime();

        Assert.Equal(2, a.Nodes.Count);
        Assert.Equal(2, b.Nodes.Count);
        Assert.Single(untrusted.Nodes);
    }

    /// <summary>
    /// The rejection arrives after the client considers the handshake complete, and would make Akka.Remote terminate the system.
    /// </summary>
    [Fact]
    public async Task Node_keeps_running_when_a_peer_rejects_its_certificate()
    {
        using var both = new TestAuthority();
        File.WriteAllText(
            both.AuthorityFile,
            $"{File.ReadAllText(Authority.AuthorityFile)}\n{File.ReadAllText(OtherAuthority.AuthorityFile)}"
        );
        var distrustful = Start(OtherAuthority.Settings(), out _);
        var a = Start(Authority.Settings(trusted: both), out var warnings, seed: distrustful.Self.Address);

        await warnings.WaitForAsync("does not trust the certificate of this node: CN=node, signed by CN=authority");

        var b = Start(Authority.Settings(trusted: both), out _, seed: a.Self.Address);
        await b.Ready.InTime();
        Assert.Equal(2, a.Nodes.Count);
    }

    [Fact]
    public async Task Expired_peer_certificate_is_named_in_the_log()
    {
        using var expired = Authority.Sign(DateTimeOffset.UtcNow.AddHours(-1));
        var untrusted = Start(
            "akka.remote.dot-netty.tcp.enable-ssl = on",
            out _,
            tls: new DotNettySslSetup(expired, suppressValidation: true)
        );
        Start(Authority.Settings(), out var warnings, seed: untrusted.Self.Address);

        await warnings.WaitForAsync(": NotTimeValid");
    }

    [Fact]
    public async Task Join_and_leave_over_TLS_log_no_warnings()
    {
        var a = Start(Expect.LongHandshakeHocon + Authority.Settings(), out var warnings);
        var b = Start(Expect.LongHandshakeHocon + Authority.Settings(), out _, seed: a.Self.Address);
        await b.Ready.InTime();
        await b.LeaveAsync().InTime();

        Logging.GetLogger(Systems[0], this).Warning("the end");

        await warnings.ExpectNextAsync("the end");
    }

    /// <summary>Each node's certificate file includes the intermediate certificate. The authority file contains only the root.</summary>
    [Fact]
    public async Task Nodes_with_certificates_from_an_intermediate_CA_form_a_cluster()
    {
        using var intermediate = new TestAuthority(issuer: Authority);
        var a = Start(intermediate.Settings(), out _);
        var b = Start(intermediate.Settings(), out _, seed: a.Self.Address);
        await b.Ready.InTime();

        Assert.Equal(2, b.Nodes.Count);
    }

    [Fact]
    public async Task A_node_without_TLS_is_refused()
    {
        var a = Start(Authority.Settings(), out var warnings);
        var b = Start("", out _, seed: a.Self.Address);

        await warnings.WaitForAsync("TLS handshake fail");

        Assert.Single(a.Nodes);
        Assert.Single(b.Nodes);
    }

    [Fact]
    public void Unusable_TLS_files_fail_startup_with_all_errors()
    {
        File.WriteAllText(Authority.PathOf("text"), "no certificate");
        var text = Authority.PathOf("text");
        var missing = Authority.PathOf("no/such.crt");
        var notFound = Assert.Throws<DirectoryNotFoundException>(() => File.ReadAllText(missing));
        Assert.Equal(
            [
                $"presence.tls.certificate = {missing} ({notFound.Message}): expected a readable file",
                $"presence.tls.authority = {text}: expected a PEM file with certificate authority certificates",
            ],
            StartupErrorsOf($"presence.tls {{ certificate = \"{missing}\", key = \"{text}\", authority = \"{text}\" }}")
        );
        Assert.StartsWith(
            $"presence.tls.certificate = {text} with {text} (",
            Assert.Single(
                StartupErrorsOf($"presence.tls {{ certificate = \"{text}\", key = \"{text}\", authority = \"{Authority.AuthorityFile}\" }}")
            ),
            StringComparison.Ordinal
        );
        Assert.Equal(
            [
                "presence.tls.key = : expected an absolute file path, because presence.tls.certificate is set",
                "presence.tls.authority = : expected an absolute file path, because presence.tls.certificate is set",
            ],
            StartupErrorsOf($"presence.tls.certificate = \"{missing}\"")
        );
    }

    [Fact]
    public void Untrusted_or_expired_own_certificate_fails_startup()
    {
        Assert.Contains(
            "PartialChain",
            Assert.Single(StartupErrorsOf(Authority.Settings(trusted: OtherAuthority))),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "NotTimeValid",
            Assert.Single(StartupErrorsOf(Authority.Settings(until: DateTimeOffset.UtcNow.AddHours(-1)))),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Startup_error_for_an_expired_CA_names_the_CA_and_not_the_node_certificate()
    {
        using var expired = new TestAuthority(until: DateTimeOffset.UtcNow.AddHours(-1));

        var error = Assert.Single(StartupErrorsOf(expired.Settings()));

        Assert.Matches(@"CN=authority \S+, signed by CN=authority \S+, valid from \S+ \S+ until \S+ \S+: NotTimeValid", error);
        Assert.DoesNotContain("CN=node", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Node_warns_when_a_certificate_expires_soon()
    {
        var log = new RecordingLoggerProvider("PresenceTracker.Configuration");
        using var loggers = LoggerFactory.Create(logging => logging.AddProvider(log));
        var inYears = DateTimeOffset.UtcNow.AddYears(2);
        using var longLived = new TestAuthority(until: inYears);
        foreach (
            var hocon in new[]
            {
                longLived.Settings(until: inYears),
                Authority.Settings(until: inYears),
                longLived.Settings(until: DateTimeOffset.UtcNow.AddDays(5)),
            }
        )
        {
            await using var node = PresenceNode.Start(
                new PresenceTrackerOptions
                {
                    NodePort = 0,
                    Hocon = hocon,
                    LoggerFactory = loggers,
                }
            );
        }

        Assert.Matches(
            @"The certificate CN=authority \S+ expires at \d{4}-\d\d-\d\d \d\d:\d\d:\d\dZ\. Replace it",
            (await log.NextAsync()).Text
        );
        Assert.Contains("The certificate CN=node expires at ", (await log.NextAsync()).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Akka_TLS_settings_accept_a_certificate_folder()
    {
        await using var node = PresenceNode.Start(
            new PresenceTrackerOptions { NodePort = 0, Hocon = AkkaTlsSettings($"path = \"{Authority.Pkcs12Folder()}\"") }
        );

        Assert.Equal("akka.ssl.tcp", ((ExtendedActorSystem)node.System).Provider.DefaultAddress.Protocol);
    }

    [Theory]
    [InlineData("common-name = node")]
    [InlineData("use-thumbprint-over-file = on")]
    [InlineData("use-thumprint-over-file = on")]
    public void Akka_certificate_path_is_ignored_if_the_certificate_is_selected_by_name_or_thumbprint(string selector) =>
        Assert.Empty(new PresenceTrackerOptions { Hocon = AkkaTlsSettings($"path = /no/such.pfx, {selector}") }.Faults());

    [Fact]
    public void Unreadable_certificate_in_Akka_TLS_settings_fails_startup() =>
        Assert.StartsWith(
            "akka.remote.dot-netty.tcp.ssl.certificate.path = /no/such.pfx (",
            Assert.Single(StartupErrorsOf("akka.remote.dot-netty.tcp { enable-ssl = on, ssl.certificate.path = /no/such.pfx }")),
            StringComparison.Ordinal
        );

    [Fact]
    public void Tracker_with_TLS_settings_rejects_an_actor_system_without_TLS()
    {
        using var system = ActorSystem.Create(
            "presence",
            ConfigurationFactory.ParseString("akka { stdout-loglevel = OFF, loggers = [] }\n" + Authority.Settings())
        );

        var refused = Assert.Throws<PresenceConfigurationException>(() => PresenceTrackerExtension.For(system));

        Assert.Equal("presence.tls.certificate", Assert.Single(refused.Faults).Key);
    }

    private static string AkkaTlsSettings(string certificate) =>
        $"akka.remote.dot-netty.tcp {{ enable-ssl = on, ssl.certificate {{ {certificate} }} }}";

    private static IEnumerable<string> StartupErrorsOf(string hocon) =>
        Assert
            .Throws<PresenceConfigurationException>(() => PresenceNode.Start(new PresenceTrackerOptions { NodePort = 0, Hocon = hocon }))
            .Faults.Select(error => error.ToString());
}
