using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.Tests.SignalR.Configuration;

public sealed class MissingServicesTests
{
    [Fact]
    public void A_Map_call_names_its_missing_Add_call()
    {
        using var app = Build(services => services.AddPresenceTracker().AddSignalR());

        AssertFails(() => app.MapPresenceSocket(), "MapPresenceSocket", "AddSignalR().AddPresence()");
        AssertFails(() => app.MapPresenceApi(), "MapPresenceApi", "AddPresenceApi()");
        AssertFails(() => app.MapPresencePage(), "MapPresencePage", "AddPresenceApi()");
    }

    [Fact]
    public void The_hub_logs_its_missing_Add_call_and_lets_the_application_start()
    {
        using var log = new RecordingLoggerProvider("PresenceTracker");
        using var app = Build(services => services.AddSingleton<ILoggerProvider>(log).AddSignalR());

        app.MapPresenceHub();

        Assert.Single(log.Entries, entry => entry.Level == LogLevel.Error && entry.Text.Contains("Call AddSignalR().AddPresence()"));
    }

    [Fact]
    public void The_services_of_the_hub_are_not_enough_for_the_API()
    {
        using var app = Build(services => services.AddSignalR().AddPresence());

        AssertFails(() => app.MapGroup("/v1").MapPresenceApi(), "MapPresenceApi", "AddPresenceApi()");
    }

    [Fact]
    public void A_missing_tracker_is_reported()
    {
        using var app = Build(services => services.AddPresenceApi());

        AssertFails(() => app.MapPresenceSocket(), "MapPresenceSocket", "AddSignalR().AddPresence()");
        AssertFails(() => app.MapPresenceApi(), "MapPresenceApi", "AddPresenceTracker()");
        AssertFails(() => app.MapPresencePage(), "MapPresencePage", "AddPresenceTracker()");
    }

    private static WebApplication Build(Action<IServiceCollection> add)
    {
        var builder = WebApplication.CreateSlimBuilder();
        add(builder.Services);
        return builder.Build();
    }

    private static void AssertFails(Action map, string method, string registration) =>
        Assert.Equal(
            $"{method} requires the presence services. Call {registration} first.",
            Assert.Throws<InvalidOperationException>(map).Message
        );
}
