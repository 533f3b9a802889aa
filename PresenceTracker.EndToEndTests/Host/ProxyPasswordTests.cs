using PresenceTracker.Tests.Host;

namespace PresenceTracker.EndToEndTests.Host;

/// <summary>.NET repeats the URL of a proxy, with its password, when the proxy rejects a tunnel.</summary>
public sealed class ProxyPasswordTests
{
    [Theory]
    [InlineData(503, "hunter2")]
    [InlineData(407, "hunter 'hunter%40hunter%2Fhunter")]
    public async Task A_failing_proxy_is_reported_without_its_password(int status, string password)
    {
        await using var proxy = await LoopbackServer.StartAsync(context =>
        {
            context.Response.StatusCode = status;
            return Task.CompletedTask;
        });
        var target = $"https://127.0.0.1:{FreePorts.Take()}";
        string[] arguments =
        [
            $"--webhook-url={target}/events",
            $"--webhook-secret={WebhookBackend.Secret}",
            $"--jwt-issuer={target}",
            "--jwt-audience=chat",
            $"--otlp-endpoint={target}",
        ];
        Dictionary<string, string> variables = new()
        {
            ["https_proxy"] = proxy.Origin.Replace("//", $"//ann:{password}@", StringComparison.Ordinal),
            ["no_proxy"] = "other.example",
            ["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/protobuf",
            ["OTEL_METRIC_EXPORT_INTERVAL"] = "200",
        };
        await using var host = HostProcess.Launch(new(FreePorts.Take(), NodePort: 0, Seeds: [], arguments) { Variables = variables });

        foreach (var operation in (string[])["Webhook delivery", "fetch the token signing keys", " serves ", "export telemetry"])
        {
            await host.LogsAsync(operation);
            Assert.DoesNotContain("hunter", host.Log, StringComparison.Ordinal);
        }

        using var readiness = await host.Http.GetAsync("health/ready");
        var cause = $"{new Uri(proxy.Origin).Authority}/' failed with status code '{status}'";
        Assert.Contains(cause, (string?)JsonNode.Parse(await readiness.Content.ReadAsStringAsync())!["detail"], StringComparison.Ordinal);
        Assert.DoesNotContain("hunter", await readiness.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.Matches($"Webhook delivery .*{cause}", host.Log);
        Assert.Matches($"export telemetry .*{target} .*{cause}", host.Log);
    }
}
