using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Clients.Rooms;

public sealed class ClientErrorCodeTests
{
    private const string Failed = "An unexpected error occurred invoking 'Join' on the server.";

    [Theory]
    [InlineData(Failed + " RateLimitedHubException: slow down", "RateLimited")]
    [InlineData(Failed + " ForbiddenHubException: banned words such as BannedHubException: x", "Forbidden")]
    [InlineData(Failed, "InternalError")]
    [InlineData("Failed to invoke 'Join' due to an error on the server. HubException: Method does not exist.", "InvalidRequest")]
    [InlineData(Failed + " HubException: banned until noon", null)]
    [InlineData(Failed + " HubException: members only", null)]
    public void The_code_is_read_from_the_type_name_and_never_from_the_text(string error, string? code) =>
        Assert.Equal(code, new HubException(error).GetErrorCode());

    [Fact]
    public void Both_clients_know_every_code_of_the_server()
    {
        var codes = Enum.GetNames<PresenceErrorCode>();

        Assert.Equal(codes, typeof(PresenceErrorCodes).GetFields().Select(field => field.GetRawConstantValue()));
        Assert.All(codes, code =>
            Assert.Contains($"| \"{code}\"", Repository.Read("clients/js/src/common/refused-error.ts"), StringComparison.Ordinal)
        );
    }
}
