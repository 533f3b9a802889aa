using PresenceTracker;
using PresenceTracker.SignalR.Access;
using TeamChat;

// One node of the chat. The launcher starts two, and gives them their ports, seeds, database and signing key.
var builder = WebApplication.CreateBuilder(new WebApplicationOptions { Args = args, ContentRootPath = AppContext.BaseDirectory });

// Each node keeps its last-seen times in a file of its own.
var presenceFile = $"{builder.Configuration["Database"]}.presence-{builder.Configuration["Presence:NodePort"]}";
builder
    .Services.AddSignalR()
    .AddPresence(options => (options.SortBy, options.GroupBy, options.RenewTokensInPlace) = ("name", "group", true));
builder.Services.AddSingleton<IPresenceAuthorizer, ChatAuthorizer>();
builder.Services.AddSingleton(await ChatDatabase.OpenAsync(builder.Configuration.GetRequiredSection("Database").Value!));
builder.Services.AddPresenceTracker(options => options.Store = new SqliteTrackerStore(presenceFile));
builder.Services.AddHostedService<SimulatedMembers>();
builder.AddDemoSignIn();

var app = builder.Build();
app.UseFileServer();
app.MapPresenceHub().RequireAuthorization();
app.MapChatApi().RequireAuthorization();
app.MapDemoSignIn();
app.MapGet("/health/ready", (Tracker tracker) => tracker.WhyNotReady is { } reason ? Results.Text(reason, statusCode: 503) : Results.Ok());
app.Run();
