using Microsoft.Extensions.Logging;

namespace PresenceTracker.Tests.SignalR.Backplane;

/// <summary>An application that registers another backplane beside ours.</summary>
public sealed class SecondBackplaneTests
{
    [Fact]
    public async Task A_backplane_that_ours_replaces_causes_a_warning() =>
        Assert.Matches("BackplaneHubLifetimeManager.* replaces .*OtherManager", Assert.Single(await WarningsAsync(AddOther, AddOurs)));

    [Fact]
    public async Task A_backplane_that_replaces_ours_causes_a_warning() =>
        Assert.Matches("OtherManager.* replaces .*BackplaneHubLifetimeManager", Assert.Single(await WarningsAsync(AddOurs, AddOther)));

    [Fact]
    public async Task Adding_our_backplane_twice_causes_no_warning() => Assert.Empty(await WarningsAsync(AddOurs, AddOurs));

    private static void AddOurs(IServiceCollection services) => services.AddSignalR().AddPresenceBackplane();

    private static void AddOther(IServiceCollection services) =>
        services.AddSingleton(typeof(HubLifetimeManager<>), typeof(OtherManager<>));

    private static async Task<string[]> WarningsAsync(Action<IServiceCollection> first, Action<IServiceCollection> second)
    {
        var log = new RecordingLoggerProvider("PresenceTracker.SignalR.Backplane");
        await using var app = await HubApp.StartInMemoryAsync(add: services =>
        {
            first(services.AddSingleton<ILoggerProvider>(log));
            second(services);
        });
        return [.. log.Entries.Where(entry => entry.Level == LogLevel.Warning).Select(entry => entry.Text)];
    }

    private sealed class OtherManager<THub>(ILogger<DefaultHubLifetimeManager<THub>> logger) : DefaultHubLifetimeManager<THub>(logger)
        where THub : Hub;
}
