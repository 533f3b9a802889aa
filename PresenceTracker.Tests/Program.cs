using PresenceTracker.Tests.Cluster.Applications;

// Tests start this assembly as a program when they need a node in a separate process.
return args switch
{
    ["node"] => await NodeProgram.RunAsync(),
    [NotesProgram.Name, var seed] => await NotesProgram.RunAsync(seed),
    [AkkaProgram.Name, var options] => await AkkaProgram.RunAsync(JsonSerializer.Deserialize<AkkaProgramOptions>(options)!),
    _ => 0,
};
