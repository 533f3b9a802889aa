using System.CommandLine;
using PresenceTracker.Simulator.Commands;

var root = new RootCommand("Simulates clusters on virtual time with injected faults. A seed determines each run.")
{
    SwarmCommand.Create(),
    SwarmCommand.CreateForClients(),
    ReplayCommand.Create(),
    MutantsCommand.Create(),
    MeasureCommand.Create(),
};
return root.Parse(args).Invoke();
