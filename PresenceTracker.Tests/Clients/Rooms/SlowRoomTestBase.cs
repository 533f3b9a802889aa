using Microsoft.AspNetCore.Builder;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.Clients.Rooms;

/// <summary>The setup that <see cref="SlowRoomTests"/> shares with the end-to-end tests.</summary>
public abstract class SlowRoomTestBase : WebServerTest
{
    public enum Setup
    {
        BuiltInHub,
        DerivedHubWithUserTracking,
        ConcurrentFilter,
    }

    private protected async Task<Uri> StartAsync(Setup setup)
    {
        var app = DisposeAfterTest(
            await HubApp.StartAsync(
                add: AddServices,
                map: routes => routes.MapHub<DerivedHub>("/derived"),
                configure: options => (options.TopicsMax, options.AllowConcurrentHubCode) = (100, setup == Setup.ConcurrentFilter),
                authorizer: new GatedAuthorizer()
            )
        );
        return setup == Setup.DerivedHubWithUserTracking ? new Uri(app.Url, "/derived") : app.Hub;

        void AddServices(IServiceCollection services)
        {
            if (setup == Setup.DerivedHubWithUserTracking)
                services.AddSignalR().AddPresence<DerivedHub>();
            if (setup == Setup.ConcurrentFilter)
                DelegateHubFilter.Denying(_ => false).AddTo(services);
        }
    }

    private sealed class DerivedHub(HubPresence presence) : PresenceHub(presence);

    /// <summary>Answers for "slow" after a join of "release", and for "many:N" once 16 of those are waiting.</summary>
    private sealed class GatedAuthorizer : OpenAuthorizer
    {
        private readonly TaskCompletionSource _gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _waiting;

        public override async ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken cancellationToken
        )
        {
            var isOneOfMany = topic.StartsWith("many:", StringComparison.Ordinal);
            if (topic == "release" || (isOneOfMany && Interlocked.Increment(ref _waiting) == 16))
                _gate.SetResult();
            if (topic == "slow" || isOneOfMany)
                await _gate.Task.WaitAsync(cancellationToken);
            return PresenceAccess.Allowed;
        }
    }
}
