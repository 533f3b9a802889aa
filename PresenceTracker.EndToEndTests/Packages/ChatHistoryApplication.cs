using PresenceTracker.EndToEndTests.Clients;
using PresenceTracker.Tests.Docs;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>
/// The code of "Keep a chat history" in the Blazor template, with what the guide leaves to its reader. The pages are <c>/server</c>,
/// <c>/webassembly</c> and <c>/react.html</c>. The user is in a cookie, and the option <c>Database</c> is the URL of the stored lines.
/// </summary>
internal static class ChatHistoryApplication
{
    private const string Services = """
        builder.Services.AddRazorComponents().AddInteractiveServerComponents().AddPresence().UsePresenceAuthorizer().PersistPrerenderedPresences();
        builder.Services.AddSignalR().AddPresence();
        builder.Services.AddAuthorization().AddAuthentication().AddScheme<Microsoft.AspNetCore.Authentication.AuthenticationSchemeOptions, CookieUsers>("test", null);
        builder.Services.AddSingleton<IChatStore, RemoteStore>().AddSingleton<IChatHistory, RemoteStore>();
        builder.Services.AddSingleton<ChatRules>().AddSingleton<IPresenceAuthorizer, SlowRules>();
        """;

    private const string Types = """
        using System.Security.Claims;
        using System.Text.Encodings.Web;
        using Microsoft.AspNetCore.Authentication;
        using Microsoft.Extensions.Options;
        using PresenceTracker.Messages;
        using PresenceTracker.SignalR.Access;

        public sealed class CookieUsers(IOptionsMonitor<AuthenticationSchemeOptions> options, ILoggerFactory loggers, UrlEncoder encoder)
            : AuthenticationHandler<AuthenticationSchemeOptions>(options, loggers, encoder)
        {
            protected override Task<AuthenticateResult> HandleAuthenticateAsync() => Task.FromResult(Request.Cookies["user"] is { } name
                ? AuthenticateResult.Success(new(new(new ClaimsIdentity([new(ClaimTypes.NameIdentifier, name.ToLowerInvariant()), new("name", name)], "test")), "test"))
                : AuthenticateResult.NoResult());
        }

        public sealed class RemoteStore(IConfiguration settings) : IChatStore
        {
            private readonly HttpClient _http = new() { BaseAddress = new(settings["Database"]!) };

            public async Task<ChatLine[]> LoadAsync(string room) => (await _http.GetFromJsonAsync<ChatLine[]>(room))!;

            public async Task<ChatLine> AddAsync(string room, string author, string text, CancellationToken token)
            {
                using var response = await _http.PostAsJsonAsync(room, new ChatLine(0, author, text), token);
                return (await response.Content.ReadFromJsonAsync<ChatLine>(token))!;
            }
        }

        public sealed class SlowRules(ChatRules rules) : IPresenceAuthorizer
        {
            public ValueTask<TopicMessage> StampMessageAsync(PresenceCaller caller, TopicMessage message, CancellationToken token) =>
                rules.StampMessageAsync(caller, message, token);

            public ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken token) =>
                DelayAsync(rules.MayJoinAsync(caller, topic, key, token));

            public ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken token) =>
                DelayAsync(rules.MayListAsync(caller, topic, token));

            public ValueTask<PresenceAccess> MayWatchAsync(PresenceCaller caller, IReadOnlyCollection<string> keys, CancellationToken token) =>
                rules.MayWatchAsync(caller, keys, token);

            private static async ValueTask<PresenceAccess> DelayAsync(ValueTask<PresenceAccess> answer)
            {
                await Task.Delay(100);
                return await answer;
            }
        }
        """;

    private const string Page = """
        <button id="change" disabled="@(!RendererInfo.IsInteractive)" @onclick="@(() => _room = _room == "a" ? "b" : "a")">@_room</button>
        <ChatRoom Room="@_room" />
        <aside><Sidebar /></aside>
        <PresenceTracker.PresenceView Topic="online" WatchOnly="true" />
        @code { private string _room = "a"; }
        """;

    private const string TypingPage = """
        @page "/typing/{Name}"
        @rendermode InteractiveServer
        <Typists DisplayName="@Name" />
        @code { [Parameter] public string Name { get; set; } = ""; }
        """;

    private const string ReactMain = """
        import { PresenceProvider } from "presence-tracker-client/react";
        import { StrictMode, useState } from "react";
        import { createRoot } from "react-dom/client";
        import { ChatRoom } from "./ChatRoom.jsx";

        function Page() {
          const [room, setRoom] = useState("a");
          return <><button id="change" onClick={() => setRoom(room === "a" ? "b" : "a")}>{room}</button><ChatRoom room={room} /></>;
        }

        createRoot(document.querySelector("main"))
          .render(<StrictMode><PresenceProvider url="/hubs/presence"><Page /></PresenceProvider></StrictMode>);
        """;

    public static async Task<UserPrograms> BuildAsync(string folder, string packages)
    {
        var guide = Example.InGuide("chat-history.md");
        var script = await BundleAsync(guide.Single(example => example.Language == "jsx").Text);
        var programs = await UserPrograms.WithPackagesAsync(folder, packages);
        await programs.AddAutoAsync(application =>
        {
            var (usings, services, route, rules) = guide[1].Text.Split("\n\n", count: 4) is [var a, var b, var c, var d]
                ? (a, b, c, d)
                : default;
            Insert("Online/Program.cs", "var builder =", usings);
            Insert("Online/Program.cs", "var app =", $"{services}\n{Services}");
            Insert("Online/Program.cs", "app.Run();", $"{route}\napp.MapPresenceHub();");
            Write("Online/ChatRules.cs", $"{usings}\n{rules}");
            Write("Online/Types.cs", Types);
            Write("Online/wwwroot/react.js", script);
            Write("Online/wwwroot/react.html", """<!DOCTYPE html><main></main><script src="react.js"></script>""");

            const string clientServices = """
                builder.Services.AddPresenceClient().AddSingleton<IChatHistory, HttpChatHistory>();
                builder.Services.AddSingleton(new HttpClient { BaseAddress = new(builder.HostEnvironment.BaseAddress) });
                """;
            Insert("Online.Client/Program.cs", "await builder.Build()", clientServices);
            Write("Online.Client/ChatLine.cs", guide[0].Text);
            Write("Online.Client/HttpChatHistory.cs", guide[3].Text);
            foreach (var component in Example.InGuide("blazor-views.md").Concat(Example.InGuide("blazor-messages.md")).Append(guide[2]))
                Write(component.File!, component.Text);
            Write("Online/Components/Pages/Typing.razor", TypingPage);
            foreach (var mode in (string[])["Server", "WebAssembly"])
                Write($"Online.Client/{mode}Page.razor", $"@page \"/{mode}\"\n@rendermode Interactive{mode}\n{Page}");

            void Write(string file, string text) => File.WriteAllText(Path.Combine(application, file), text);

            void Insert(string file, string before, string added) =>
                Write(
                    file,
                    File.ReadAllText(Path.Combine(application, file)).Replace(before, $"{added}\n{before}", StringComparison.Ordinal)
                );
        });
        return programs;
    }

    private static async Task<string> BundleAsync(string component)
    {
        await JavaScriptClient.BuiltAsync();
        using var folder = new TestFolder();
        var (modules, bundle) = (Path.Combine(JavaScriptClient.Folder, "node_modules"), Path.Combine(folder.FullName, "bundle.js"));
        folder.Write("ChatRoom.jsx", component);
        await ConsoleProcess.ExecuteAsync(
            "env",
            $"NODE_PATH={modules}",
            Path.Combine(modules, ".bin", "esbuild"),
            folder.Write("main.jsx", ReactMain),
            "--bundle",
            "--jsx=automatic",
            $"--alias:presence-tracker-client/react={Path.Combine(JavaScriptClient.Folder, "dist", "react.js")}",
            $"--outfile={bundle}"
        );
        return await File.ReadAllTextAsync(bundle);
    }
}
