using PresenceTracker.Host;

OptionalIcu.EnableIfInstalled();
return await HostProgram.RunAsync(args);
