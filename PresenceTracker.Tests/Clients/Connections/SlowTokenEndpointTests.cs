namespace PresenceTracker.Tests.Clients.Connections;

/// <summary>Runs alone, because each renewal has only 2 s to spare. <see cref="ClientRecoveryTests"/> has it on virtual time.</summary>
public sealed class SlowTokenEndpointTests
{
    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public Task Five_renewals_of_ten_second_tokens_from_a_slow_endpoint_lose_no_message_and_cause_no_leave() =>
        TokenScenario.RenewAsync(renewals: 5, lifetimeSeconds: 10, endpointDelay: TimeSpan.FromSeconds(4));
}
