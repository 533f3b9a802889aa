using TeamChat;

// Does on one machine what your hosting platform does in production: it runs two nodes behind a load balancer.
var builder = WebApplication.CreateBuilder(new WebApplicationOptions { Args = args, ContentRootPath = AppContext.BaseDirectory });
var port = builder.Configuration.GetValue("port", defaultValue: 5600);
using var cluster = new LocalCluster(firstPort: port + 1, args);
builder.WebHost.UseUrls($"http://127.0.0.1:{port}");
builder.AddLoadBalancer(cluster.Nodes);

await using var app = builder.Build();
app.MapReverseProxy();

var stopping = app.Lifetime.ApplicationStopping;
try
{
    await app.StartAsync();
    Console.WriteLine("Starting two nodes...");
    await Task.WhenAll(cluster.Nodes.Select(StartAsync));
    if (!cluster.Nodes.All(node => node.IsRunning))
        return 1;

    Console.WriteLine($"TeamChat is ready at {app.Urls.Single()}");
    Console.WriteLine("Enter 1 or 2 to kill that node, or to start it again. Press Ctrl+C to stop.");
    while (await Task.Run(Console.ReadLine).WaitAsync(stopping) is { } line)
    {
        if (cluster.Nodes.FirstOrDefault(node => node.Name == line.Trim()) is { } chosen)
            await (chosen.IsRunning ? KillAsync(chosen) : StartAsync(chosen));
        else
            Console.WriteLine($"Unknown node '{line}'. Enter 1 or 2.");
    }

    await Task.Delay(Timeout.Infinite, stopping);
}
catch (OperationCanceledException) when (stopping.IsCancellationRequested)
{
    Console.WriteLine("Stopping...");
}
catch (IOException error)
{
    Console.Error.WriteLine($"{error.Message} Use --port to choose another port.");
    return 1;
}

return 0;

async Task StartAsync(NodeProcess node)
{
    node.Start();
    await app.WaitForHealthCheckAsync(node);
    Console.WriteLine(node.IsRunning ? $"Node {node.Name} is up." : $"Node {node.Name} failed to start. See its log above.");
}

async Task KillAsync(NodeProcess node)
{
    node.Kill();
    await app.WaitForHealthCheckAsync(node);
    Console.WriteLine($"Node {node.Name} is down.");
}
