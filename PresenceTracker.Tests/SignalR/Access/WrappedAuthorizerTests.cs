using System.Security.Claims;
using Microsoft.AspNetCore.Builder;
using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Access;

public sealed class WrappedAuthorizerTests
{
    [Fact]
    public async Task A_token_hides_users_although_the_wrapper_does_not_forward_the_methods_for_visibility()
    {
        Claim[] claims = [new(ClaimTypes.NameIdentifier, "ann"), new("presence", """{"join":["*"],"invisible":true,"hide":["bob"]}""")];
        await using var app = await HubApp.StartInMemoryAsync(authorizer: new Wrapper(), map: app => app.Use(
                (context, next) =>
                {
                    context.User = new ClaimsPrincipal(new ClaimsIdentity(claims, "token"));
                    return next(context);
                }
            ));
        foreach (var key in (string[])["bob", "cat"])
            await app.Tracker.TrackAsync("room", key, Owner.Connection(key));
        await using var ann = await SignalRClient.ConnectAsync(app);

        Assert.Equal(["cat"], (await ann.JoinAndReadStateAsync("room", "ann")).Keys);
        Assert.False(app.Tracker.IsOnline("ann"));
    }

    private sealed class Wrapper : OpenAuthorizer
    {
        private readonly ClaimsPresenceAuthorizer _inner = new();

        public override ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken cancellationToken
        ) => _inner.MayJoinAsync(caller, topic, key, cancellationToken);
    }
}
