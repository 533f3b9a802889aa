using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http.Connections;

namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>Runs a proxy in the folder <c>packaging</c>, with its unedited file and the command at the top of that file.</summary>
/// <param name="machine">The network namespace in which it runs.</param>
/// <param name="address">The IP address of that namespace.</param>
internal sealed class ReverseProxy(string program, string machine, string address) : IAsyncDisposable
{
    private readonly TestFolder _folder = new();
    private ChildProcess? _process;

    public static TheoryData<string> Programs => ["nginx", "haproxy", "caddy", "traefik"];

    public string Address => address;

    public Uri Url { get; } = new(program is "caddy" or "traefik" ? "https://presence.example/" : "http://presence.example:8080/");

    public HttpClient Http => field ??= new(NewHandler()) { BaseAddress = Url };

    public string Log => File.ReadAllText(PathOf("log"));

    /// <summary>A command that runs its arguments in the proxy's namespace, where Node.js can connect to <see cref="Url"/>.</summary>
    public string[] Launcher =>
        [
            .. (string[])["ip", "netns", "exec", machine, "env", "-C", Path.Combine(Repository.Root, "packaging")],
            $"PATH={CondaServers.Folder}:{Environment.GetEnvironmentVariable("PATH")}:/usr/sbin",
            $"XDG_DATA_HOME={_folder.FullName}",
            $"XDG_CONFIG_HOME={_folder.FullName}",
            "NODE_TLS_REJECT_UNAUTHORIZED=0",
        ];

    public async Task StartAsync()
    {
        var command = program switch
        {
            "nginx" => $"{CommandOf("nginx.conf")} {await PrepareNginxAsync()}",
            "haproxy" => CommandOf("haproxy.cfg"),
            "caddy" => CommandOf("Caddyfile"),
            // The file must keep tokens out of an access log that the operator has turned on.
            _ => $"{CommandOf("traefik-dynamic.yaml")} --accessLog --global.checkNewVersion=false",
        };
        if (program == "caddy")
            StoreCaddyCertificate();

        _process = new(program, Launcher[0], [.. Launcher[1..], "sh", "-c", $"exec {command} >>\"$0\" 2>&1", _folder.Write("log", "")]);
        await Eventually.HoldsAsync($"{program} to serve", Expect.WaitTimeout, async () =>
        {
            Assert.False(_process.HasExited, $"{command} has exited:\n{Log}");
            return await FailureOfAsync("health/ready") is { } failure ? $"{failure}\n{Log}" : null;
        });
    }

    /// <summary>Runs a command in the proxy's folder and namespace.</summary>
    public Task ExecuteAsync(params string[] command) => ConsoleProcess.ExecuteAsync(Launcher[0], [.. Launcher[1..], .. command]);

    public long WorkingSetBytes() => _process!.WorkingSetBytes();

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

    /// <summary>A SignalR client that negotiates, and neither reconnects nor falls back to another transport.</summary>
    public HubConnection NewHubConnection(HttpTransportType transport) =>
        new HubConnectionBuilder()
            .WithUrl(new Uri(Url, "hubs/presence"), transport, options =>
            {
                options.HttpMessageHandlerFactory = _ => NewHandler();
                options.WebSocketFactory = (context, _) => new(SocketClient.OpenAsync(context.Uri, NewHandler()));
            })
            .Build();

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        if (_process is { HasExited: false })
        {
            // The workers of nginx would outlive their master.
            using var process = Process.GetProcessById(_process.ProcessId);
            process.Kill(entireProcessTree: true);
        }

        if (_process is not null)
            await _process.DisposeAsync();
        _folder.Dispose();
    }

    private string CommandOf(string file) =>
        Assert.Single(Regex.Matches(Repository.Read("packaging", file), $"(?m)^#   ({program} .*)$")).Groups[1].Value;

    private string PathOf(string name) => Path.Combine(_folder.FullName, name);

    // The test process cannot resolve the proxy's name, and the certificates are self-signed.
    private SocketsHttpHandler NewHandler() =>
        new()
        {
            UseProxy = false,
            SslOptions = { RemoteCertificateValidationCallback = (_, _, _, _) => true },
            ConnectCallback = async (_, cancellationToken) =>
            {
                var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
                try
                {
                    await socket.ConnectAsync(IPAddress.Parse(address), Url.Port, cancellationToken);
                    return new NetworkStream(socket, ownsSocket: true);
                }
                catch
                {
                    socket.Dispose();
                    throw;
                }
            },
        };

    /// <returns>The arguments for what nginx's image provides: its folders, a user for the workers, and no daemon.</returns>
    private async Task<string> PrepareNginxAsync()
    {
        // A build of nginx lists the paths that it uses below its prefix, but does not create their parent folders.
        await ExecuteAsync("sh", "-c", "nginx -V 2>\"$0\"", PathOf("build"));
        foreach (Match path in Regex.Matches(await File.ReadAllTextAsync(PathOf("build")), @"-path=(\w\S*)/"))
            Directory.CreateDirectory(PathOf(path.Groups[1].Value));
        return $"-p {_folder.FullName} -e stderr -g 'daemon off; user root;'";
    }

    // With a current certificate and renewal information in its storage, Caddy does not contact a certificate authority.
    private void StoreCaddyCertificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var (request, names) = (
            new CertificateRequest($"CN={Url.Host}", key, HashAlgorithmName.SHA256),
            new SubjectAlternativeNameBuilder()
        );
        names.AddDnsName(Url.Host);
        request.CertificateExtensions.Add(names.Build());
        var now = TimeProvider.System.GetUtcNow();
        using var certificate = request.CreateSelfSigned(now.AddDays(-1), now.AddDays(90));

        var folder = $"caddy/certificates/acme-v02.api.letsencrypt.org-directory/{Url.Host}";
        Directory.CreateDirectory(PathOf(folder));
        _folder.Write($"{folder}/{Url.Host}.crt", certificate.ExportCertificatePem());
        _folder.Write($"{folder}/{Url.Host}.key", key.ExportECPrivateKeyPem());
        var details = new { sans = (string[])[Url.Host], issuer_data = new { renewal_info = new { _retryAfter = now.AddDays(1) } } };
        _folder.Write($"{folder}/{Url.Host}.json", JsonSerializer.Serialize(details));
    }
}
