using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>An application that registers its own <see cref="HubConnectionHandler{THub}"/>.</summary>
public sealed class OwnConnectionHandlerTests
{
    [Fact]
    public async Task A_handler_that_AddPresence_replaces_causes_a_warning()
    {
        var warnings = await WarningsAsync(services =>
            services.AddSingleton(typeof(HubConnectionHandler<>), typeof(OwnHandler<>)).AddSignalR().AddPresence()
        );

        Assert.Matches("^AddPresence has replaced .*OwnHandler", Assert.Single(warnings));
    }

    [Theory]
    [InlineData(typeof(HubConnectionHandler<>), typeof(OwnHandler<>))]
    [InlineData(typeof(HubConnectionHandler<PresenceHub>), typeof(OwnHandler<PresenceHub>))]
    public async Task A_handler_that_replaces_ours_causes_a_warning(Type service, Type handler) =>
        Assert.Matches(
            "OwnHandler.* replaces that of AddPresence",
            Assert.Single(await WarningsAsync(services => services.AddSingleton(service, handler)))
        );

    [Fact]
    public async Task A_handler_for_another_hub_and_repeated_calls_cause_no_warning() =>
        Assert.Empty(
            await WarningsAsync(services =>
                services.AddSingleton<HubConnectionHandler<Hub>, OwnHandler<Hub>>().AddSignalR().AddPresenceBackplane().AddPresence()
            )
        );

    private static async Task<string[]> WarningsAsync(Action<IServiceCollection> add)
    {
        var log = new RecordingLoggerProvider("PresenceTracker.SignalR.Hubs");
        await using var app = await HubApp.StartInMemoryAsync(add: services => add(services.AddSingleton<ILoggerProvider>(log)));
        return [.. log.Entries.Where(entry => entry.Level == LogLevel.Warning).Select(entry => entry.Text)];
    }

    private sealed class OwnHandler<THub>(
        HubLifetimeManager<THub> manager,
        IHubProtocolResolver protocols,
        IOptions<HubOptions> options,
        IOptions<HubOptions<THub>> hubOptions,
        ILoggerFactory loggers,
        IUserIdProvider users,
        IServiceScopeFactory scopes
    ) : HubConnectionHandler<THub>(manager, protocols, options, hubOptions, loggers, users, scopes)
        where THub : Hub;
}
