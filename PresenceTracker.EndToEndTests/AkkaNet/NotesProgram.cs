using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.EndToEndTests.AkkaNet;

/// <summary>A web application whose hub queues notes for a worker that ends with <c>ApplicationStopping</c>.</summary>
internal static class NotesProgram
{
    public const string Name = "notes";

    public static async Task<int> RunAsync(string seed)
    {
        var notes = Channel.CreateUnbounded<string>();
        var builder = WebApplication.CreateSlimBuilder(["--urls", "http://127.0.0.1:0"]);
        builder.Logging.SetMinimumLevel(LogLevel.Error).AddFilter("PresenceTracker", LogLevel.Information);
        builder.Services.AddSingleton(notes.Writer);
        builder.Services.AddPresenceTracker(options =>
        {
            options.NodePort = 0;
            options.Seeds.Add(seed);
        });
        builder.Services.AddSignalR().AddPresence(options => options.DrainTimeout = TimeSpan.FromMinutes(1));
        await using var app = builder.Build();
        app.MapHub<NotesHub>("/notes");
        await app.StartAsync();
        await app.Services.GetRequiredService<Tracker>().Ready;
        Console.WriteLine($"hub {app.Urls.Single()}/notes");

        await SaveAsync(notes.Reader, app.Lifetime.ApplicationStopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await app.StopAsync();
        return 0;
    }

    private static async Task SaveAsync(ChannelReader<string> notes, CancellationToken stopping)
    {
        await foreach (var note in notes.ReadAllAsync(stopping))
            Console.WriteLine($"saved {note}");
    }

    private sealed class NotesHub(HubPresence presence, ChannelWriter<string> notes) : PresenceHub(presence)
    {
        public async Task Save(string note) => await notes.WriteAsync(note);
    }
}
