using HelpDesk;
using HelpDesk.Data;
using Microsoft.EntityFrameworkCore;
using PresenceTracker;

var builder = WebApplication.CreateBuilder(new WebApplicationOptions { Args = args, ContentRootPath = AppContext.BaseDirectory });
var database = builder.Configuration.GetConnectionString("Tickets") ?? $"Data Source={AppContext.BaseDirectory}help-desk.db";
builder.Services.AddDbContext<AppDb>(db => db.UseSqlite(database));
builder.Services.AddRazorPages(pages => pages.Conventions.AuthorizeFolder("/Tickets"));
builder.Services.AddAuthentication().AddCookie(cookie => cookie.LoginPath = "/sign-in");

builder
    .Services.AddSignalR()
    .AddPresence(options =>
    {
        options.AllowStatus();
        options.UseUserName(user => user.FindFirst("name")?.Value ?? "Someone");
    });
builder.Services.AddPresenceAuthorizer<TicketRules>();

// Serves the elements from the build output in any environment.
builder.WebHost.UseStaticWebAssets();

var app = builder.Build();
using (var scope = app.Services.CreateScope())
    DemoData.EnsureCreated(scope.ServiceProvider.GetRequiredService<AppDb>());

app.UseAuthentication();
app.UseMiddleware<OutdatedForms>();
app.UseAuthorization();
app.MapStaticAssets();
app.MapRazorPages();
app.MapPresenceHub();

await app.StartAsync();
Console.WriteLine($"Help desk on {string.Join(' ', app.Urls)}, node {app.Services.GetRequiredService<Tracker>().Self.Address}");
await app.WaitForShutdownAsync();
