using System.CommandLine;
using PresenceTracker.Benchmarks.Commands;
using PresenceTracker.Benchmarks.Deployments;
using PresenceTracker.Benchmarks.Http;
using PresenceTracker.Benchmarks.Hubs;

if (args is [NodeProgram.Name, var port, var isWatched, ..])
{
    await NodeProgram.RunAsync(port, isWatched, args.ElementAtOrDefault(3));
    return 0;
}

if (args is [HubProgram.Name, var backplane, ..])
{
    await HubProgram.RunAsync(backplane, args.ElementAtOrDefault(2));
    return 0;
}

if (args is [PresenceHubProgram.Name, var kind, ..])
{
    await PresenceHubProgram.RunAsync(kind, args.ElementAtOrDefault(2));
    return 0;
}

if (args is [HubClientsProgram.Name, var workload, var ports])
{
    HubClientsProgram.Run(workload, ports);
    return 0;
}

if (args is [ClientsProgram.Name, .. var clients])
{
    await ClientsProgram.RunAsync(clients);
    return 0;
}

if (args is [RedisApiProgram.Name, var redisPort])
{
    await RedisApiProgram.RunAsync(redisPort);
    return 0;
}

if (args is [BaselineSocketProgram.Name])
{
    await BaselineSocketProgram.RunAsync();
    return 0;
}

if (args is [FirstPageProgram.Name])
{
    await FirstPageProgram.RunAsync();
    return 0;
}

if (args is [ProbeProcess.Name])
{
    await ProbeProcess.ServeAsync();
    return 0;
}

if (args is [DeploymentProcess.Name])
{
    await DeploymentProcess.ServeAsync();
    return 0;
}

if (args is [DeployedApplication.Name, .. var application])
{
    await DeployedApplication.RunAsync(application);
    return 0;
}

var root = new RootCommand("Measures the tracker's performance, and compares it with alternatives and a baseline in the same run.")
{
    ScenariosCommand.Create(),
    OperationsCommand.Create(),
};
return await root.Parse(args).InvokeAsync();
