using Microsoft.AspNetCore.Builder;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>Calls of <see cref="HubPresence"/> that name the meta, and leave the key to its default.</summary>
public sealed class OmittedKeyTests
{
    [Fact]
    public async Task A_call_with_a_meta_and_no_key_lists_the_user_and_a_third_argument_is_still_the_key() =>
        Assert.Equal(
            ["""ann {"level":1}""", """ann {"level":2}""", """ann {"level":3}""", "ann {}", "text {}", "typed {}"],
            await ListAfterAsync(nameof(OwnHub.Enter))
        );

    [Fact]
    public async Task A_value_that_converts_to_a_meta_is_converted_without_a_key_and_serialized_with_one() =>
        Assert.Equal(
            [
                """ann {"name":"Ann"}""",
                """ann {"name":"Ann","email":"ann@example.com"}""",
                """ann {"level":1}""",
                """ann {"level":2}""",
                "ann {}",
                "ann {}",
            ],
            await ListAfterAsync(nameof(OwnHub.EnterWithConversions))
        );

    /// <returns>The key and the meta in each of the topics a to f.</returns>
    private static async Task<List<string>> ListAfterAsync(string method)
    {
        await using var app = await HubApp.StartInMemoryAsync(
            configure: options =>
            {
                options.TopicsMax = 10;
                options.AllowOtherKeys = true;
            },
            authorizer: new OpenAuthorizer(),
            map: web =>
            {
                HubApp.SignInByQuery(web);
                web.MapHub<OwnHub>("/own");
            }
        );
        await using var ann = InMemoryServers.ConnectionBuilder().WithUrl(new Uri(app.Url, "/own?user=ann")).Build();
        await ann.StartAsync().InTime();

        await ann.InvokeAsync(method).InTime();

        return [.. "abcdef".Select(topic => app.Tracker.List($"{topic}").Single()).Select(presence => $"{presence.Key} {presence.Meta}")];
    }

    private sealed record Account(string Name, string Email)
    {
        public static implicit operator Meta(Account account) => Metas.From(new { account.Name });
    }

    private sealed record UserId(string Value)
    {
        public static implicit operator string(UserId id) => id.Value;
    }

    private sealed class OwnHub(HubPresence presence) : Hub
    {
        public async Task Enter()
        {
            await presence.TrackAsync(Context, "a", meta: new { level = 1 });
            await presence.JoinAsync(Context, "b", meta: new { level = 2 });
            await presence.JoinWithoutListAsync(Context, "c", meta: new { level = 3 });
            await presence.TrackAsync(Context, "d", meta: null);
            await presence.TrackAsync(Context, "e", "text");
            await presence.TrackAsync(Context, "f", new UserId("typed"));
        }

        public async Task EnterWithConversions()
        {
            var account = new Account("Ann", "ann@example.com");
            await presence.TrackAsync(Context, "a", meta: account);
            await presence.TrackAsync(Context, "b", "ann", account);
            await presence.TrackAsync(Context, "c", meta: Metas.From(new { level = 1 }));
            await presence.TrackAsync(Context, "d", meta: new JsonObject { ["level"] = 2 });
            await presence.TrackAsync(Context, "e", null);
            await presence.TrackAsync(Context, "f");
        }
    }
}
