using PresenceTracker;
using RoomChat;

var builder = WebApplication.CreateBuilder(new WebApplicationOptions { Args = args, ContentRootPath = AppContext.BaseDirectory });
builder
    .Services.AddSignalR()
    .AddPresenceBackplane()
    .AddPresenceRooms<TalkHub, Guest>(options =>
        options.OnChanged = (client, room) => client.SendAsync("Roster", room.Members.Select(member => member.Meta.Name).ToList())
    );

// Serves the page from the build output in any environment.
builder.WebHost.UseStaticWebAssets();

var app = builder.Build();
app.UseDefaultFiles();
app.UseStaticFiles();
app.MapHub<TalkHub>("/talk");

await app.StartAsync();
Console.WriteLine($"Chat on {string.Join(' ', app.Urls)}, node {app.Services.GetRequiredService<Tracker>().Self.Address}");
await app.WaitForShutdownAsync();
