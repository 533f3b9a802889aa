using System.Text.RegularExpressions;

namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>
/// Runs a proxy on loopback with its file from <c>packaging</c>. It contacts only the Hosts: certificates are self-signed, and version
/// checks are off.
/// </summary>
internal sealed class ReverseProxy(string program, IEnumerable<HostProcess> hosts) : IAsyncDisposable
{
    private readonly TestFolder _folder = new();
    private readonly string[] _hosts = [.. hosts.Select(host => host.Url.Authority)];
    private readonly int _port = FreePorts.Take();
    private ChildProcess? _process;

    /// <summary>Only for Caddy and Traefik.</summary>
    public bool UsesTls { get; init; }

    /// <summary>Whether Caddy runs without our log filter.</summary>
    public bool HasDefaultLog { get; init; }

    public Uri Url => new($"{(UsesTls ? "https" : "http")}://127.0.0.1:{_port}/");

    public HttpClient Http =>
        field ??= new(new HttpClientHandler { ServerCertificateCustomValidationCallback = (_, _, _, _) => true }) { BaseAddress = Url };

    public string Log => File.ReadAllText(PathOf("log"));

    public Task<ReverseProxy> StartAsync() =>
        this.StartedAsync(async _ =>
        {
            var command = program switch
            {
                "nginx" => ConfigureNginx(),
                "haproxy" => ConfigureHAProxy(),
                "caddy" => ConfigureCaddy(),
                _ => ConfigureTraefik(),
            };
            _process = new ChildProcess(program, "sh", ["-c", "exec \"$@\" >>\"$0\" 2>&1", _folder.Write("log", ""), .. command]);
            await Eventually.HoldsAsync($"{program} to serve", Expect.WaitTimeout, async () =>
                await FailureOfAsync("health/ready") is { } failure ? $"{failure}\n{Log}" : null
            );
        });

    /// <returns>Null if the request succeeds.</returns>
    public async Task<string?> FailureOfAsync(string path)
    {
        try
        {
            using var response = await Http.GetAsync(path);
            return response.IsSuccessStatusCode ? null : $"{response.StatusCode}";
        }
        catch (HttpRequestException failure)
        {
            return failure.Message;
        }
    }

    public Task ReloadCaddyAsync() => ConsoleProcess.ExecuteAsync("env", [.. CaddyCommand("reload"), "--force"]);

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        if (_process is not null)
            await _process.DisposeAsync();
        _folder.Dispose();
    }

    private static string Replace(string text, string pattern, string replacement)
    {
        Assert.Matches(pattern, text);
        return Regex.Replace(text, pattern, replacement);
    }

    private string PathOf(string name) => Path.Combine(_folder.FullName, name);

    private string ForEachHost(Func<string, string> line) => string.Concat(_hosts.Select(host => line(host) + "\n"));

    private string[] ConfigureNginx()
    {
        var text = Replace(Repository.Read("packaging", "nginx.conf"), "8080", Url.Authority);
        text = Replace(text, "server presence:5000 resolve(.*)", ForEachHost(host => $"server {host}$1"));
        var file = _folder.Write("nginx.conf", Replace(text, "resolver .*", ""));
        return ["/usr/sbin/nginx", "-e", "stderr", "-c", file, "-g", $"daemon off; master_process off; pid {file}.pid;"];
    }

    private string[] ConfigureHAProxy()
    {
        var text = Replace(Repository.Read("packaging", "haproxy.cfg"), ":8080", Url.Authority);
        text = Replace(text, @"( *server node\d \S+\n)+", ForEachHost(host => $"server {host} {host}"));
        return ["/usr/sbin/haproxy", "-db", "-f", _folder.Write("haproxy.cfg", text)];
    }

    private string[] ConfigureCaddy()
    {
        var localOnly = $"""
            admin unix/{PathOf("admin")}
            default_bind 127.0.0.1
            local_certs
            skip_install_trust
            ocsp_stapling off
            auto_https disable_redirects
            """;
        var text = Replace(Repository.Read("packaging", "Caddyfile"), @"(?m)^\{$", "{\n" + localOnly);
        text = Replace(text, "presence.example", Url.GetLeftPart(UriPartial.Authority));
        text = Replace(text, @"reverse_proxy( \S+:5000)+", $"reverse_proxy {string.Join(' ', _hosts)}");
        _folder.Write("Caddyfile", HasDefaultLog ? Replace(text, @"format filter \{[^}]*\}", "") : text);
        return ["env", .. CaddyCommand("run")];
    }

    private string[] CaddyCommand(string verb) =>
        [
            $"XDG_DATA_HOME={PathOf("data")}",
            $"XDG_CONFIG_HOME={PathOf("config")}",
            CondaServers.PathOf("caddy"),
            verb,
            "-c",
            PathOf("Caddyfile"),
        ];

    private string[] ConfigureTraefik()
    {
        var text = Replace(Repository.Read("packaging", "traefik.yaml"), "presence.example", Url.Host);
        text = Replace(text, @"(?:( *)- url: \S+\n)+", ForEachHost(host => $"$1- url: http://{host}"));
        return
        [
            CondaServers.PathOf("traefik"),
            "--global.checkNewVersion=false",
            "--global.sendAnonymousUsage=false",
            "--accessLog=true",
            $"--entryPoints.websecure.address={Url.Authority}",
            $"--providers.file.filename={_folder.Write("traefik.yaml", UsesTls ? text : Replace(text, "tls: {}", ""))}",
        ];
    }
}
