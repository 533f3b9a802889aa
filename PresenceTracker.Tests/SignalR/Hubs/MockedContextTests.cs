using System.Security.Claims;
using Microsoft.AspNetCore.Http.Features;

namespace PresenceTracker.Tests.SignalR.Hubs;

public sealed class MockedContextTests
{
    [Theory]
    [InlineData("c1")]
    [InlineData(null)]
    public async Task A_call_with_a_mocked_context_explains_how_to_test_a_hub(string? connectionId)
    {
        await using var app = await HubApp.StartInMemoryAsync();

        var error = await Assert.ThrowsAnyAsync<HubException>(() =>
            app.Presence.JoinAsync(new MockContext(connectionId!), "room:1", "ann")
        );

        Assert.Contains("start it in a TestServer", error.Message, StringComparison.Ordinal);
    }

    private sealed class MockContext(string connectionId) : HubCallerContext
    {
        public override string ConnectionId => connectionId;

        public override string? UserIdentifier => null;

        public override ClaimsPrincipal? User => null;

        public override IDictionary<object, object?> Items { get; } = new Dictionary<object, object?>();

        public override IFeatureCollection Features { get; } = new FeatureCollection();

        public override CancellationToken ConnectionAborted => default;

        public override void Abort() => throw new NotSupportedException();
    }
}
