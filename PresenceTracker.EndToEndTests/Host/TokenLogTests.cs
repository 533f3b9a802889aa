using PresenceTracker.Tests.Host;

namespace PresenceTracker.EndToEndTests.Host;

public sealed class TokenLogTests
{
    [Fact]
    public async Task The_cause_of_a_rejected_token_is_logged_once_by_default_without_the_token()
    {
        (string Token, string Cause)[] rejected =
        [
            (TestJwts.Hs256WithCutEmoji("""{"name":"Ann #"}"""), "claim 'name' contains an unpaired surrogate"),
            (TestJwts.Hs256WithCutEmoji("""{"sub":"ann#"}"""), "claim 'sub' contains an unpaired surrogate"),
            (TestJwts.Hs256WithCutEmoji("""{"presence":{"meta":{"name":"Ann #"}}}"""), "claim 'presence' contains an unpaired surrogate"),
            (TestJwts.Hs256WithCutEmoji("""{"#":1}"""), "name of a claim contains an unpaired surrogate"),
            (TestJwts.Hs256("""{"exp":1000}"""), "The token expired at"),
            (TestJwts.Hs256(secret: new string('x', 32)), "signature is invalid"),
        ];
        var unreadClaim = TestJwts.Hs256WithCutEmoji("""{"profile":{"name":"Ann #"}}""");
        await using var host = await HostProcess.StartAsync(
            new HostProcessOptions("--jwt-topics", "*")
            {
                Variables = new Dictionary<string, string> { ["PRESENCE_JWT_SECRET"] = TestJwts.Secret },
            }
        );

        Assert.Contains("connectionId", await NegotiateAsync(unreadClaim), StringComparison.Ordinal);
        foreach (var (token, cause) in rejected.Concat(rejected))
            Assert.Contains(cause, await NegotiateAsync(token), StringComparison.Ordinal);
        await NegotiateAsync("not-a-token");

        await Expect.UntilAsync(() => host.Log.Contains("well-formed JWT", StringComparison.Ordinal), "the last cause");
        Assert.Contains(rejected[0].Cause, host.Log, StringComparison.Ordinal);
        Assert.All(["unpaired surrogate", "The token expired at", "signature is invalid"], cause =>
            Assert.Equal(1, host.Log.AsSpan().Count(cause))
        );
        Assert.All(rejected.SelectMany(each => each.Token.Split('.')).Append("not-a-token"), secret =>
            Assert.DoesNotContain(secret, host.Log, StringComparison.Ordinal)
        );

        async Task<string> NegotiateAsync(string token)
        {
            using var response = await host.Http.PostAsync($"/hubs/presence/negotiate?access_token={token}", content: null);
            var body = JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
            return $"{body["detail"] ?? body}";
        }
    }

    [Fact]
    public async Task The_JWT_secret_file_is_reloaded_and_neither_tokens_nor_secrets_are_logged()
    {
        using var folder = new TestFolder();
        var next = new string('n', 32);
        var (oldToken, newToken) = (TestJwts.Hs256(), TestJwts.Hs256(secret: next));
        await using var host = await HostProcess.StartAsync(
            new HostProcessOptions("--jwt-topics", "*")
            {
                Variables = new Dictionary<string, string>
                {
                    ["PRESENCE_JWT_SECRET_FILE"] = folder.Write("secret", $"{TestJwts.Secret}\n"),
                    ["Logging__Console__LogLevel__Default"] = "Information",
                },
            }
        );
        Assert.Equal((true, false), (await IsAcceptedAsync(oldToken), await IsAcceptedAsync(newToken)));

        folder.Write("secret", $"{next}\n");
        await Expect.UntilAsync(() => host.Log.Contains("Reloaded --jwt-secret", StringComparison.Ordinal), "the file to be reloaded");

        Assert.Equal((false, true), (await IsAcceptedAsync(oldToken), await IsAcceptedAsync(newToken)));
        Assert.All([oldToken, newToken, TestJwts.Secret, next], secret =>
            Assert.DoesNotContain(secret, host.Log, StringComparison.Ordinal)
        );

        async Task<bool> IsAcceptedAsync(string token)
        {
            using var response = await host.Http.GetAsync($"/api/topics/room/count?access_token={token}");
            return response.IsSuccessStatusCode;
        }
    }
}
