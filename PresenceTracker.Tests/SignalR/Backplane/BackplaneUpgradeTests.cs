using System.Reflection;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.Tests.SignalR.Backplane;

/// <summary>One hub on a current server and on a server with the real libraries of the previous release.</summary>
[Trait(Suite.Name, Suite.Slow)]
public sealed class BackplaneUpgradeTests : WebServerTest
{
    [Fact]
    public async Task Messages_and_group_changes_cross_between_the_releases_in_both_directions()
    {
        using var folder = HostFolder.OfRelease(Releases.Previous);
        var current = DisposeAfterTest(await HubServer.StartAsync(null, signalR => signalR.AddPresenceBackplane()));
        var old = DisposeAfterTest(await StartAsync(new ReleaseContext(folder), current.Tracker.Self.Address));
        var ann = DisposeAfterTest(await EchoClient.ConnectAsync(current));
        var bob = DisposeAfterTest(await EchoClient.ConnectAsync(new Uri(old.Urls.Single())));
        await ann.CallAsync("Add", bob.Id, "red");
        await bob.CallAsync("Add", ann.Id, "red");

        for (var n = 0; n < 300; n++)
        {
            var (sender, receiver) = n % 2 == 0 ? (ann, bob) : (bob, ann);
            await sender.CallAsync("OthersInGroup", "red", $"{n}");
            await receiver.ReceivesAsync($"{n}");
        }

        var large = new string('x', 3_000_000);
        await current.Context.Clients.Client(bob.Id).SendAsync("Echo", large).InTime();
        await bob.ReceivesAsync(large);
        await bob.CallAsync("Remove", ann.Id, "red");
        await bob.CallAsync("OthersInGroup", "red", "to nobody");
        await bob.CallAsync("Others", "end");
        await ann.ReceivesAsync("end");
    }

    private static async Task<WebApplication> StartAsync(ReleaseContext release, string seed)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        IConfiguration settings = new ConfigurationBuilder().AddInMemoryCollection([new("NodePort", "0"), new("Seeds:0", seed)]).Build();
        Released(typeof(PresenceTrackerServiceCollectionExtensions))
            .GetMethod("AddPresenceTracker", [typeof(IServiceCollection), typeof(IConfiguration)])!
            .Invoke(null, [builder.Services, settings]);
        Released(typeof(PresenceBackplaneExtensions)).GetMethod("AddPresenceBackplane")!.Invoke(null, [builder.Services.AddSignalR()]);
        var app = builder.Build();
        app.MapHub<EchoHub>(EchoHub.Path);
        await app.StartAsync().InTime();
        await ((Task)((dynamic)app.Services.GetRequiredService(Released(typeof(Tracker)))).Ready).InTime();
        return app;

        Type Released(Type current) =>
            release
                .LoadFromAssemblyName(new AssemblyName(current.Assembly.GetName().Name!))
                .GetType(current.FullName!, throwOnError: true)!;
    }
}
