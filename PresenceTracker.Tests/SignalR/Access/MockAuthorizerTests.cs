using Microsoft.Extensions.Logging;
using Moq;
using PresenceTracker.Messages;
using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>A mock returns null from each method that is not set up, even if the interface has a default for it.</summary>
public sealed class MockAuthorizerTests
{
    private readonly Mock<IPresenceAuthorizer> _mock = new();
    private readonly RecordingLoggerProvider _log = new("");

    [Theory]
    [InlineData(0, "MayJoinAsync")]
    [InlineData(1, "StampMetaAsync")]
    [InlineData(2, "StampMessageAsync")]
    public async Task A_null_result_rejects_the_call_and_the_error_names_the_method_and_the_remedy(int setUpCount, string method)
    {
        _mock.SetReturnsDefault(new ValueTask<IReadOnlyCollection<string>>([]));
        foreach (var setUp in ((Action[])[AllowAll, StampMetas]).Take(setUpCount))
            setUp();

        await Assert.ThrowsAsync<HubException>(JoinAndSendAsync);

        Assert.Matches($"{method} returned null.*CallBase", string.Join('\n', _log.Entries.Select(entry => entry.Exception?.Message)));

        void AllowAll() => _mock.SetReturnsDefault(new ValueTask<PresenceAccess>(PresenceAccess.Allowed));
        void StampMetas() => _mock.SetReturnsDefault(new ValueTask<Meta>(Meta.Empty));
    }

    [Fact]
    public async Task With_CallBase_a_mock_needs_only_the_required_methods()
    {
        _mock.CallBase = true;
        _mock.SetReturnsDefault(new ValueTask<PresenceAccess>(PresenceAccess.Allowed));

        await JoinAndSendAsync();

        _mock.Verify(rules => rules.StampMessageAsync(It.IsAny<PresenceCaller>(), It.IsAny<TopicMessage>(), It.IsAny<CancellationToken>()));
    }

    private async Task JoinAndSendAsync()
    {
        await using var app = await HubApp.StartInMemoryAsync(authorizer: _mock.Object, add: all =>
            all.AddSingleton<ILoggerProvider>(_log)
        );
        await using var ann = await SignalRClient.ConnectAsync(app);
        await ann.JoinAsync("room", "ann");
        await ann.CallAsync("SendToTopic", "room", "new_msg", "hello");
    }
}
