namespace PresenceTracker.EndToEndTests.Cluster;

public sealed class CertificateScriptTests : TlsTestBase
{
    [ProgramFact("openssl", "openssl")]
    public Task Generated_certificates_and_the_example_settings_form_a_cluster() => FormClusterWithScriptAsync(variables: []);

    [Fact]
    public async Task Certificates_that_OpenSSL_1_generated_form_a_cluster()
    {
        var programs = Path.Combine(Repository.Root, "artifacts", "openssl-1", "bin");
        var version = await ConsoleProcess.ExecuteAsync(Path.Combine(programs, "openssl"), "version");
        Assert.StartsWith("OpenSSL 1.1.1", version, StringComparison.Ordinal);

        await FormClusterWithScriptAsync([$"PATH={programs}:{Environment.GetEnvironmentVariable("PATH")}"]);
    }

    private async Task FormClusterWithScriptAsync(string[] variables)
    {
        var folder = Path.GetDirectoryName(Authority.AuthorityFile)!;
        await using var script = new ConsoleProcess(
            "env",
            [
                .. variables,
                Path.Combine(Repository.Root, "config", "make-certificates"),
                Path.Combine(folder, "made"),
                "127.0.0.1",
                "node.example",
            ]
        );
        await script.AssertCleanExitAsync();
        File.Move(Path.Combine(folder, "made", "127.0.0.1.crt"), Path.Combine(folder, "made", "node.crt"));
        File.Move(Path.Combine(folder, "made", "127.0.0.1.key"), Path.Combine(folder, "made", "node.key"));
        var settings = Repository
            .Read("config", "tls.conf")
            .Replace("/etc/presence", Path.Combine(folder, "made"), StringComparison.Ordinal);

        var a = Start(settings, out _);
        var b = Start(settings, out _, seed: a.Self.Address);
        await b.Ready.InTime();

        Assert.Equal(2, b.Nodes.Count);
    }

    [Fact]
    public async Task Certificate_script_fails_if_the_CA_key_is_missing()
    {
        var folder = Path.GetDirectoryName(Authority.AuthorityFile)!;
        await using var script = new ConsoleProcess(Path.Combine(Repository.Root, "config", "make-certificates"), [folder, "127.0.0.1"]);

        Assert.Contains("has only one of ca.key and ca.crt", await script.ReadToEndAsync(), StringComparison.Ordinal);
        Assert.Equal(1, await script.ExitedAsync());
    }

    [ProgramFact("openssl", "openssl")]
    public async Task Certificate_script_fails_if_the_CA_has_expired()
    {
        using var expired = new TestAuthority(until: DateTimeOffset.UtcNow.AddHours(-1));
        expired.WriteKey();
        await using var script = new ConsoleProcess(
            Path.Combine(Repository.Root, "config", "make-certificates"),
            [Path.GetDirectoryName(expired.AuthorityFile)!, "127.0.0.1"]
        );

        Assert.Contains("ca.crt has expired", await script.ReadToEndAsync(), StringComparison.Ordinal);
        Assert.Equal(1, await script.ExitedAsync());
        Assert.False(File.Exists(expired.PathOf("127.0.0.1.crt")));
    }
}
