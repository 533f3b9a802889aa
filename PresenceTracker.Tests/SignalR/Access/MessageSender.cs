using System.Text.RegularExpressions;
using PresenceTracker.SignalR.Client;
using PresenceTracker.Tests.Blazor;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>Every way in which a client can send a message.</summary>
public enum SendingEndpoint
{
    Hub,
    Phoenix,
    Supabase,
    BlazorServer,
    BlazorWebAssembly,
    Http,
    SupabaseSend,
    SupabaseHttpSend,
}

/// <summary>A user who is present in a topic and sends text to it. The server must use <see cref="HubApp.SignInByQuery"/>.</summary>
/// <param name="Send">Returns the code of the rejection, or null.</param>
/// <param name="Disconnect">Ends the connection or the requests, without waiting for replies.</param>
internal sealed record MessageSender(Func<string, Task<string?>> Send, Func<Task> Disconnect) : IAsyncDisposable
{
    public const string Topic = "realtime:chat";

    private const string Name = "new_msg";

    public static Task<MessageSender> ConnectAsync(HubApp app, SendingEndpoint endpoint, string user = "ann") =>
        endpoint switch
        {
            SendingEndpoint.Hub => OfHubAsync(app, user),
            SendingEndpoint.Phoenix or SendingEndpoint.Supabase => OfSocketAsync(
                app,
                user,
                isSupabase: endpoint == SendingEndpoint.Supabase
            ),
            SendingEndpoint.BlazorServer or SendingEndpoint.BlazorWebAssembly => OfPageAsync(app, user, endpoint),
            SendingEndpoint.Http => OfHttpAsync(app, user, $"/api/topics/{Topic}/messages?name={Name}&user={user}", text => text),
            SendingEndpoint.SupabaseHttpSend => OfHttpAsync(app, user, $"/realtime/v1/api/broadcast/chat/events/{Name}?user={user}", text =>
                text
            ),
            _ => OfHttpAsync(app, user, $"/realtime/v1/api/broadcast?user={user}", text =>
                JsonNode.Parse($$"""{"messages":[{"topic":"chat","event":"{{Name}}","payload":"{{text}}"}]}""")!
            ),
        };

    public ValueTask DisposeAsync() => new(Disconnect());

    private static string? CodeIn(string json) =>
        Regex.Match(json, "\"code\":\"(\\w+)\"") is { Success: true } code ? code.Groups[1].Value : null;

    private static async Task<MessageSender> OfHubAsync(HubApp app, string user)
    {
        var client = new PresenceHubClient(new HubConnectionBuilder().WithUrl($"{app.Hub}?user={user}").Build());
        var room = new PresenceRoom(client, Topic);
        client.Start();
        await room.JoinAsync().InTime();
        return new(SendAsync, () => client.DisposeAsync().AsTask());

        async Task<string?> SendAsync(string text) =>
            await Record.ExceptionAsync(() => room.SendAsync(Name, text)) is { } error
                ? (error as HubException)?.GetErrorCode() ?? error.Message
                : null;
    }

    private static async Task<MessageSender> OfSocketAsync(HubApp app, string user, bool isSupabase)
    {
        var socket = await SocketClient.ConnectAsync(app.Url, $"?vsn=2.0.0&user={user}");
        Task<string?> previous = Task.FromResult<string?>(null);
        Assert.Null(await PushAsync("phx_join", isSupabase ? """{"config":{"broadcast":{"ack":true}}}""" : $$"""{"key":"{{user}}"}"""));
        if (isSupabase)
            Assert.Null(await PushAsync("presence", """{"event":"track"}"""));
        return new(
            text => isSupabase ? PushAsync("broadcast", $$"""{"event":"{{Name}}","payload":"{{text}}"}""") : PushAsync(Name, $"\"{text}\""),
            () => socket.DisposeAsync().AsTask()
        );

        Task<string?> PushAsync(string name, string payload) =>
            previous = ReadReplyAsync(Task.WhenAll(previous, socket.SendAsync($"""["1","1","{Topic}","{name}",{payload}]""")));

        async Task<string?> ReadReplyAsync(Task earlier)
        {
            await earlier;
            return CodeIn((await socket.ReadRepliesAsync(1))[0]);
        }
    }

    private static async Task<MessageSender> OfPageAsync(HubApp app, string user, SendingEndpoint endpoint)
    {
        var circuit = endpoint == SendingEndpoint.BlazorServer ? new BlazorPage(app.Services, user) : null;
        var browser = circuit is null ? InteractivePage.BrowserServices(app, user) : null;
        await (circuit?.ConnectAsync() ?? Task.CompletedTask);
        var (page, chat) = (new InteractivePage(circuit?.Services ?? browser!), new ChatPage { Topic = Topic });
        await page.RenderAsync(chat);
        var closing = new Lazy<Task>(async () =>
        {
            await (circuit?.CloseAsync() ?? Task.CompletedTask);
            await ((IAsyncDisposable)page).DisposeAsync();
            await (circuit?.DisposeAsync() ?? browser!.DisposeAsync());
        });
        return new(
            async text => await chat.Messages.TrySendAsync(Name, text) ? null : chat.Messages.Error!.GetErrorCode(),
            () => closing.Value
        );
    }

    private static async Task<MessageSender> OfHttpAsync(HubApp app, string user, string path, Func<string, object> bodyOf)
    {
        await app.Tracker.TrackAsync(Topic, user, Owner.Connection(user));
        var end = new CancellationTokenSource();
        return new(SendAsync, end.CancelAsync);

        async Task<string?> SendAsync(string text)
        {
            using var response = await app.Http.PostAsJsonAsync(path, bodyOf(text), end.Token);
            return response.IsSuccessStatusCode ? null : CodeIn(await response.Content.ReadAsStringAsync()) ?? "InternalError";
        }
    }
}
