using Microsoft.Extensions.Logging;

namespace PresenceTracker.Tests.Host.Security;

/// <summary>How the name and the picture from a token count against the size limit of a meta.</summary>
public sealed class ProfileClaimTests : WebServerTest
{
    private readonly RecordingLoggerProvider _log = new("PresenceTracker.SignalR.Configuration");
    private HostNode _node = null!;

    public override async Task InitializeAsync() =>
        _node = DisposeAfterTest(
            await HostNode.StartAsync(
                services => services.AddSingleton<ILoggerProvider>(_log),
                ["--jwt-secret", TestJwts.Secret, "--jwt-topics=*", "--jwt-name-claim=name", "--jwt-avatar-claim=picture"]
            )
        );

    [Theory]
    [InlineData("ж", 700)]
    [InlineData("<", 2_000)]
    [InlineData("😀", 340)]
    public async Task Adding_a_name_and_a_picture_costs_only_those_fields(string letter, int count)
    {
        var status = string.Concat(Enumerable.Repeat(letter, count));

        var meta = await JoinAsync(Room, """{"name":"Аня","picture":"/a?b&c"}""", $$"""{"status":"{{status}}"}""");

        Assert.Equal($$"""{"status":"{{status}}","name":"Аня","avatar":"/a?b&c"}""", meta);
        Assert.Empty(_log.Entries);
    }

    [Fact]
    public async Task A_picture_that_nearly_fills_the_meta_is_kept()
    {
        var picture = new string('A', 4_000);

        Assert.Equal($$"""{"avatar":"{{picture}}"}""", await JoinAsync(Room, $$"""{"picture":"{{picture}}"}""", "{}"));
    }

    [Theory]
    [InlineData("picture", "avatar", 3_500, 600)]
    [InlineData("picture", "avatar", 9_000, 0)]
    [InlineData("picture", "avatar", 2_000, 3_000)]
    [InlineData("name", "name", 5_000, 0)]
    public async Task A_user_joins_without_a_field_that_is_too_large_and_one_warning_says_why(
        string claim,
        string field,
        int claimBytes,
        int statusBytes
    )
    {
        var claims = $$"""{"{{claim}}":"data:image/png;base64,{{new string('A', claimBytes)}}"}""";
        var status = $"\"status\":\"{new string('s', statusBytes)}\"";

        foreach (var topic in (string[])["a", "b"])
            Assert.Equal($"{{{status}}}", await JoinAsync(topic, claims, $$"""{"{{field}}":"forged",{{status}}}"""));

        var warning = Assert.Single(_log.Entries);
        Assert.Equal(LogLevel.Warning, warning.Level);
        Assert.Matches($"'{field}'.*4096.*presence.limits.meta", warning.Text);
        Assert.DoesNotContain("AAAA", warning.Text, StringComparison.Ordinal);
    }

    /// <summary>Joins with a Phoenix socket, which sends the meta exactly as it is written.</summary>
    private async Task<string> JoinAsync(string topic, string claims, string meta)
    {
        var socket = DisposeAfterTest(await SocketClient.ConnectAsync(_node.Url, $"?vsn=2.0.0&access_token={TestJwts.Hs256(claims)}"));
        await socket.SendAsync($$"""["1","1","{{topic}}","phx_join",{"key":"ann","meta":{{meta}}}]""");
        Assert.Contains("\"ok\"", await socket.ReadAsync(), StringComparison.Ordinal);
        return $"{Assert.Single(_node.Tracker.List(topic)).Meta}";
    }
}
