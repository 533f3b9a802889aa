using System.Security.Claims;
using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.HiddenUsers;

public sealed class VisibilityClaimTests
{
    private readonly ClaimsPresenceAuthorizer _authorizer = new();

    [Theory]
    [InlineData("""["Ann", 42, "007", 123456789012345678901, "Doe, J", "x*"]""", "Ann|42|007|123456789012345678901|Doe, J|x*")]
    [InlineData("\"ann\"", "ann")]
    [InlineData("42", "42")]
    [InlineData("[]", "")]
    [InlineData("null", "")]
    public async Task Hide_accepts_strings_and_integers_as_exact_keys(string json, string expected) =>
        Assert.Equal(expected, string.Join('|', await _authorizer.GetHiddenKeysAsync(CallerWith("hide", json), default)));

    [Theory]
    [InlineData("""["bob", 42]""")]
    [InlineData("42")]
    public async Task Friends_accepts_integers_as_exact_keys(string json)
    {
        Assert.Null((await _authorizer.MayWatchAsync(CallerWith("friends", json), ["42"], default)).Refusal);
        Assert.NotNull((await _authorizer.MayWatchAsync(CallerWith("friends", json), ["420"], default)).Refusal);
    }

    [Theory]
    [InlineData("true", true)]
    [InlineData("1", true)]
    [InlineData("\"True\"", true)]
    [InlineData("false", false)]
    [InlineData("\"0\"", false)]
    [InlineData("null", false)]
    public async Task Invisible_accepts_the_usual_forms_of_a_Boolean(string json, bool expected) =>
        Assert.Equal(expected, await _authorizer.IsInvisibleAsync(CallerWith("invisible", json), "room", "ann", default));

    [Theory]
    [InlineData("hide", "\"ann,bob\"", "one item for each key")]
    [InlineData("hide", """{"0":"ann"}""", "Expected a JSON array")]
    [InlineData("hide", """["guest:*"]""", "patterns are not supported")]
    [InlineData("hide", "[1.2e18]", "string or an integer")]
    [InlineData("hide", "[null]", "string or an integer")]
    [InlineData("hide", "true", "string or an integer")]
    [InlineData("invisible", """["room:1"]""", "true or false")]
    [InlineData("friends", "[1.5]", "strings or integers")]
    [InlineData("Hide", "[]", "Unknown member 'Hide'")]
    public async Task A_malformed_claim_is_rejected_with_its_cause(string member, string json, string cause)
    {
        var caller = CallerWith(member, json);

        Assert.Contains(cause, _authorizer.Validate(caller.User!), StringComparison.Ordinal);
        await Assert.ThrowsAsync<PresenceRefusedException>(async () => await _authorizer.GetHiddenKeysAsync(caller, default));
    }

    private static PresenceCaller CallerWith(string member, string json) =>
        new("connection", "ann", new ClaimsPrincipal(new ClaimsIdentity([new Claim("presence", $$"""{"{{member}}":{{json}}}""")], "test")));
}
