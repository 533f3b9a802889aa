using PresenceTracker.Host;
using PresenceTracker.Host.Settings;

OptionalIcu.EnableIfInstalled();
WindowsService.UseProgramFolder();
SettingsFile.PollForChangesOnLinux();
return await HostProgram.RunAsync(args);
