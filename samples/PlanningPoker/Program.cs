using Microsoft.AspNetCore.SignalR;
using PlanningPoker;
using PresenceTracker;

var builder = WebApplication.CreateBuilder(new WebApplicationOptions { Args = args, ContentRootPath = AppContext.BaseDirectory });
builder.Services.AddSingleton<IUserIdProvider, GuestIds>();
builder
    .Services.AddSignalR()
    .AddPresenceRooms<PokerHub, Voter, Table>(options =>
    {
        options.Admit = PokerHub.Admit;
        options.OnChanged = (client, room) => client.SendAsync("Table", PokerHub.ViewOf(room));
        options.OnRemoved = (client, removal) => client.SendAsync("Removed", removal.Reason);
        options.OnRoomsChanged = (client, tables) =>
            client.SendAsync(
                "Tables",
                tables
                    .Select(table => new
                    {
                        table.Name,
                        table.Count,
                        table.State.Seats,
                    })
                    .ToList()
            );
    });

// Serves the page from the build output in any environment.
builder.WebHost.UseStaticWebAssets();

var app = builder.Build();
app.UseFileServer();
app.MapHub<PokerHub>("/poker");

await app.StartAsync();
Console.WriteLine($"Poker on {string.Join(' ', app.Urls)}, node {app.Services.GetRequiredService<Tracker>().Self.Address}");
await app.WaitForShutdownAsync();
