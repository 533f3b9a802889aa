using Microsoft.AspNetCore.SignalR;
using PlanningPoker;
using PresenceTracker;

var builder = WebApplication.CreateBuilder(new WebApplicationOptions { Args = args, ContentRootPath = AppContext.BaseDirectory });
builder
    .Services.AddSignalR()
    .AddPresenceRooms<PokerHub, Voter, Table>(options =>
    {
        options.Admit = PokerHub.Admit;
        options.OnChanged = (client, room) => client.SendAsync("Table", PokerHub.ViewOf(room));
        options.OnRemoved = (client, removal) => client.SendAsync("Removed", removal.Reason);
        options.OnRoomsChanged = (client, tables) =>
            client.SendAsync("Tables", tables.Select(table => new { table.Name, table.Count }).ToList(), Table.Seats);
        options.LeaveGrace = TimeSpan.FromSeconds(20);
        options.DueAt = table => table.RevealsAt;
        options.OnDue = (rooms, due) =>
            rooms.TryUpdateStateAsync(due.Name, room => room.State.RevealsAt == due.State.RevealsAt ? room.State.Revealed() : room.State);
    });

// Serves the page from the build output in any environment.
builder.WebHost.UseStaticWebAssets();

var app = builder.Build();
app.UseFileServer();
app.MapHub<PokerHub>("/poker");

await app.StartAsync();
Console.WriteLine($"Poker on {string.Join(' ', app.Urls)}, node {app.Services.GetRequiredService<Tracker>().Self.Address}");
await app.WaitForShutdownAsync();
