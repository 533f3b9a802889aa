using System.Globalization;
using System.Runtime.InteropServices;
using Demo;

// Runs a local cluster until you press Ctrl+C.
const string Usage = """
    Usage: dotnet run --project samples/Demo [HTTP_PORT [NODE_PORT]]
      Starts three nodes, by default on ports 5000-5002 and 4053-4055.
    """;

var ports = args.Select(ParsePort).ToList();
if (ports.Count > 2 || ports.Contains(null))
{
    Console.Error.WriteLine($"Invalid arguments '{string.Join(' ', args)}'.{Environment.NewLine}{Usage}");
    return 2;
}

using var stop = new CancellationTokenSource();
using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
using var cluster = new LocalCluster(ports.ElementAtOrDefault(0) ?? 5000, ports.ElementAtOrDefault(1) ?? 4053);
try
{
    Console.WriteLine("Building...");
    await cluster.BuildAsync(stop.Token);
    await cluster.StartAsync(stop.Token);
    Console.WriteLine(Environment.NewLine + Instructions.For(cluster.Nodes));
    await Task.WhenAll(cluster.Nodes.Select(node => node.Process.WaitForExitAsync(stop.Token)));
}
catch (Exception error) when (error is OperationCanceledException or DemoException)
{
    // Ctrl+C also ends the build and the nodes, which is no failure.
    if (stop.IsCancellationRequested)
        return 0;

    Console.Error.WriteLine(error.Message);
    return 1;
}

return 0;

void Stop(PosixSignalContext signal)
{
    signal.Cancel = true;
    stop.Cancel();
}

static int? ParsePort(string text) => ushort.TryParse(text, CultureInfo.InvariantCulture, out var port) && port > 0 ? port : null;
