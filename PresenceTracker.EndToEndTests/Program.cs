using PresenceTracker.EndToEndTests.AkkaNet;
using PresenceTracker.EndToEndTests.Deployments;
using PresenceTracker.EndToEndTests.Host;
using PresenceTracker.EndToEndTests.Load;
using PresenceTracker.Handlers;

// Tests start this assembly as a program when they need a node or a check in a separate process.
return args switch
{
    ["node"] => await NodeProgram.RunAsync(),
    [NotesProgram.Name, var seed] => await NotesProgram.RunAsync(seed),
    [OrdersProgram.Name, .. var arguments] => await OrdersProgram.RunAsync(arguments),
    [CheckoutProgram.Name, var writer, .. var arguments] => await CheckoutProgram.RunAsync(writer, arguments),
    [AkkaProgram.Name, var options] => await AkkaProgram.RunAsync(JsonSerializer.Deserialize<AkkaProgramOptions>(options)!),
    [BlockingProgram.Name, var link, var hocon] => await BlockingProgram.RunAsync(link, hocon),
    [CachingProgram.Name, var percent, .. var arguments] => await CachingProgram.RunAsync(int.Parse(percent), arguments),
    [HandlerOutageProgram.Name, var scope] => await HandlerOutageProgram.RunAsync(Enum.Parse<PresenceHandlerScope>(scope)),
    [SharedKeyProgram.Name] => await SharedKeyProgram.RunAsync(),
    [SortCultureProgram.Name] => await SortCultureProgram.RunAsync(),
    _ => 0,
};
