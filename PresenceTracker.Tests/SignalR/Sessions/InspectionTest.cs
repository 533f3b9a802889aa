using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Sessions;

/// <summary>Two nodes: clients connect to <see cref="SessionTest.App"/>, and the operator asks the other one.</summary>
public abstract class InspectionTest : SessionTest
{
    private protected const string ApiKey = "operator-key";

    private protected HubApp Operator { get; private set; } = null!;

    private protected async Task StartBothAsync(Action<PresenceHubOptions>? configure = null, Action<PresenceHubOptions>? ofOperator = null)
    {
        await StartAsync(configure, services => services.AddLogging(logging => logging.AddFilter("PresenceTracker", LogLevel.Debug)));
        Operator = DisposeAfterTest(
            await HubApp.StartAsync(
                first: App,
                url: ListenUrl,
                add: services => services.AddPresenceApi(api => api.ApiKey = ApiKey),
                map: app => app.MapPresencePage(),
                configure: ofOperator
            )
        );
        Operator.Http.DefaultRequestHeaders.Authorization = new("Bearer", ApiKey);
        await Expect.UntilAsync(() => Tracker.Nodes.Count == 2 && Operator.Tracker.Nodes.Count == 2, "the cluster");
    }
}
