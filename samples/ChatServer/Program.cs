using ChatServer;
using PresenceTracker;

// The sample of the raw protocol: its page merges the diffs by hand. For an application, start from samples/HelpDesk.
// To add a second server, pass -- --urls http://127.0.0.1:5101 --seeds NODE, where NODE is the address that the first server prints.
// samples/Demo starts both. On separate machines, also pass --node-host 10.0.0.5, and set Presence__Token to a shared secret.
var builder = WebApplication.CreateBuilder(new WebApplicationOptions { Args = args, ContentRootPath = AppContext.BaseDirectory });
builder.Services.AddPresenceTracker(options =>
{
    options.NodeHost = builder.Configuration["node-host"] ?? options.NodeHost;
    options.NodePort = builder.Configuration.GetValue("node-port", defaultValue: 0);
    foreach (var seed in builder.Configuration["seeds"]?.Split(',') ?? [])
    {
        options.Seeds.Add(seed);
    }
});
builder.Services.AddSignalR().AddPresence().AddPresenceBackplane();
builder.Services.AddHealthChecks().AddPresenceTracker();

var app = builder.Build();
app.UseDefaultFiles();
app.UseStaticFiles();
app.MapHub<ChatHub>("/chat");
app.MapHealthChecks("/health/ready");

await app.StartAsync();
Console.WriteLine($"Chat on {string.Join(' ', app.Urls)}, node {app.Services.GetRequiredService<Tracker>().Self.Address}");
await app.WaitForShutdownAsync();
