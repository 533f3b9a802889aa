using System.Security.Claims;
using PresenceTracker;

namespace TeamChat;

/// <summary>Reads and writes stored data. After each write, a topic message makes the affected pages load the data again.</summary>
internal static class ChatApi
{
    private const int MessageLengthMax = 2_000;
    private const int ClientIdLengthMax = 64;
    private const int MembersPerPage = 50;

    public static RouteGroupBuilder MapChatApi(this WebApplication app)
    {
        var api = app.MapGroup("/api");
        api.MapGet("/me", GetProfileAsync);
        api.MapPut("/me/status", SetStatusAsync);
        api.MapPut("/me/contacts/{contactId}", SetRelationAsync);
        api.MapPut("/me/channels/{name}", JoinChannelAsync);
        api.MapGet("/users/{userId}", GetUserAsync);
        api.MapGet("/channels/{name}/members", GetMembersAsync);
        api.MapGet("/channels/{name}/messages", GetMessagesAsync);
        api.MapPost("/channels/{name}/messages", SendMessageAsync);
        return api;
    }

    private static async Task<object> GetProfileAsync(ClaimsPrincipal user, ChatDatabase database, IConfiguration configuration) =>
        new
        {
            User = await database.FindUserAsync(user.Id()),
            Contacts = await database.GetContactsAsync(user.Id()),
            Channels = Channel.All,
            IdleSeconds = configuration.GetValue<int>("IdleSeconds"),
        };

    private static async Task<IResult> SetStatusAsync(StatusRequest request, ClaimsPrincipal user, ChatDatabase database, Tracker tracker)
    {
        if (request.Status is not ("online" or "doNotDisturb" or "invisible"))
            return Results.Problem($"Invalid status '{request.Status}'. Expected online, doNotDisturb or invisible.", statusCode: 400);

        await database.SetStatusAsync(user.Id(), request.Status);

        // Every node calls IsInvisibleAsync again for the user's open connections.
        await tracker.ReauthorizeAsync(user.Id());
        await tracker.PublishChangedAsync(Topics.OfUser(user.Id()));
        return Results.NoContent();
    }

    private static async Task<IResult> SetRelationAsync(
        string contactId,
        RelationRequest request,
        ClaimsPrincipal user,
        ChatDatabase database,
        Tracker tracker
    )
    {
        if (request.Relation is not ("friend" or "blocked" or null))
            return Results.Problem($"Invalid relation '{request.Relation}'. Expected friend, blocked or null.", statusCode: 400);
        if (contactId == user.Id() || await database.FindUserAsync(contactId) is null)
            return Results.Problem($"No other user has the ID '{contactId}'.", statusCode: 404);

        await database.SetRelationAsync(user.Id(), contactId, request.Relation);

        // A block hides each user from the other, so GetHiddenKeysAsync must run again for both.
        await Task.WhenAll(tracker.ReauthorizeAsync(user.Id()), tracker.ReauthorizeAsync(contactId));
        await tracker.PublishChangedAsync(Topics.OfUser(user.Id()));
        return Results.NoContent();
    }

    private static async Task<IResult> JoinChannelAsync(string name, ClaimsPrincipal user, ChatDatabase database, Tracker tracker)
    {
        if (Channel.Find(name) is not { } channel)
            return UnknownChannel(name);

        // A notification would reveal that an invisible user is online.
        if (await database.TryAddMemberAsync(name, user.Id()) && await database.FindUserAsync(user.Id()) is not { Status: "invisible" })
            await tracker.PublishAsync(channel.Topic, "memberAdded", new { });
        return Results.NoContent();
    }

    private static async Task<object> GetUserAsync(string userId, ClaimsPrincipal user, ChatDatabase database) =>
        new { IsStatusVisible = await database.MaySeeStatusesAsync(user.Id(), [userId]) };

    // The pages include online members, and continue after a member instead of at an offset. They therefore do not shift when users come
    // online, go offline or join the channel.
    private static async Task<IResult> GetMembersAsync(
        string name,
        ChatDatabase database,
        string search = "",
        string afterId = "",
        string afterName = ""
    )
    {
        if (Channel.Find(name) is null)
            return UnknownChannel(name);

        var members = await database.GetMembersAsync(name, search.Trim(), new Member(afterId, afterName), MembersPerPage + 1);
        return Results.Ok(new { Members = members.Take(MembersPerPage), HasMore = members.Count > MembersPerPage });
    }

    private static async Task<IResult> GetMessagesAsync(string name, ClaimsPrincipal user, ChatDatabase database) =>
        Channel.Find(name) is null ? UnknownChannel(name) : Results.Ok(await database.GetMessagesAsync(name, user.Id()));

    private static async Task<IResult> SendMessageAsync(
        string name,
        MessageRequest request,
        ClaimsPrincipal user,
        ChatDatabase database,
        Tracker tracker
    )
    {
        if (Channel.Find(name) is not { } channel)
            return UnknownChannel(name);
        if (request.Text?.Trim() is not { Length: > 0 and <= MessageLengthMax } text)
            return Results.Problem($"A message must have 1 to {MessageLengthMax} characters.", statusCode: 400);
        if (request.ClientId is not { Length: > 0 and <= ClientIdLengthMax } clientId)
            return Results.Problem($"A message must have a clientId of 1 to {ClientIdLengthMax} characters.", statusCode: 400);

        var message = await database.GetOrAddMessageAsync(name, user.Id(), clientId, text);

        // Also for a retry, because the node that stored the message may have crashed before it published.
        await tracker.PublishChangedAsync(channel.Topic);
        return Results.Ok(message);
    }

    private static IResult UnknownChannel(string name) => Results.Problem($"The channel '{name}' does not exist.", statusCode: 404);

    private static Task PublishChangedAsync(this Tracker tracker, string topic) => tracker.PublishAsync(topic, "changed", new { });

    private static string Id(this ClaimsPrincipal user) => user.FindFirstValue(ClaimTypes.NameIdentifier)!;

    private sealed record StatusRequest(string? Status);

    private sealed record RelationRequest(string? Relation);

    private sealed record MessageRequest(string? ClientId, string? Text);
}
