using Microsoft.EntityFrameworkCore;
using PresenceTracker.EndToEndTests.Clients;
using PresenceTracker.Tests.Docs;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>
/// The code of "Keep a chat history" in the Blazor template, with what the guide leaves to its reader. The pages are <c>/server</c>,
/// <c>/webassembly</c> and <c>/react.html</c>. The user is in a cookie.
/// </summary>
internal static class ChatHistoryApplication
{
    public const string FirstRoom = "acme/general";

    private const string Services = """
        builder.Services.AddRazorComponents().AddInteractiveServerComponents().AddPresence().PersistPrerenderedPresences();
        builder.Services.Configure<PresenceTracker.SignalR.Hubs.PresenceHubOptions>(options => options.AllowStatus());
        builder.Logging.AddFilter("Microsoft.EntityFrameworkCore", LogLevel.Warning);
        builder.Services.AddAuthorization().AddAuthentication().AddScheme<Microsoft.AspNetCore.Authentication.AuthenticationSchemeOptions, CookieUsers>("test", null);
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

        public sealed class SlowRules(ChatDb db) : ChatRules(db)
        {
            public override async ValueTask<TopicMessage> StampMessageAsync(PresenceCaller caller, TopicMessage message, CancellationToken token)
            {
                var saved = await base.StampMessageAsync(caller, message, token);
                if (saved.TryAs<ChatLine>(out var line) && line.Text == "stuck")
                    await Task.Delay(Timeout.Infinite, token);
                return saved;
            }

            public override async ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken token)
            {
                await Task.Delay(100, token);
                return await base.MayJoinAsync(caller, topic, key, token);
            }

            public override async ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken token)
            {
                await Task.Delay(100, token);
                return await base.MayListAsync(caller, topic, token);
            }
        }
        """;

    private const string Page = """
        <button id="change" disabled="@(!RendererInfo.IsInteractive)" @onclick="@(() => _room = _room == "acme/general" ? "b" : "acme/general")">@_room</button>
        <ChatRoom Room="@_room" />
        <aside><Sidebar /></aside>
        <PresenceTracker.PresenceView Topic="online" WatchOnly="true" />
        @code { private string _room = "acme/general"; }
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
          const [room, setRoom] = useState("acme/general");
          return <><button id="change" onClick={() => setRoom(room === "acme/general" ? "b" : "acme/general")}>{room}</button><ChatRoom room={room} userId="ann" /></>;
        }

        createRoot(document.querySelector("main"))
          .render(<StrictMode><PresenceProvider url="/hubs/presence"><Page /></PresenceProvider></StrictMode>);
        """;

    public static async Task<UserPrograms> BuildAsync(string folder, string packages)
    {
        var guide = Example.InGuide("chat-history.md");
        var script = await BundleReactPageAsync();
        var programs = await UserPrograms.WithPackagesAsync(folder, packages);
        await programs.AddAutoAsync(application =>
        {
            var (load, save) = (guide[1].Text.Split("\n\n", count: 4), guide[2].Text.Split("\n\n", count: 3));
            var entityFramework = typeof(DbContext).Assembly.GetName().Version!.ToString(3);
            Insert(
                "Online/Online.csproj",
                "</Project>",
                $"""<ItemGroup><PackageReference Include="Microsoft.EntityFrameworkCore.Sqlite" Version="{entityFramework}" /></ItemGroup>"""
            );
            Insert("Online/Program.cs", "var builder =", load[0]);
            Insert("Online/Program.cs", "var app =", $"{load[1]}\n{save[1].Replace("ChatRules", "SlowRules")}\n{Services}");
            Insert("Online/Program.cs", "app.Run();", $"{load[2]}\napp.MapPresenceHub();");
            Write("Online/ChatDb.cs", $"{load[0]}\n{load[3]}");
            Write("Online/ChatRules.cs", $"{save[0]}\n{save[2].Replace("sealed class", "class")}");
            Write("Online/Types.cs", Types);
            Write("Online/wwwroot/react.js", script);
            Write("Online/wwwroot/react.html", """<!DOCTYPE html><main></main><script src="react.js"></script>""");

            const string clientServices = """
                builder.Services.AddPresenceClient().AddSingleton<IChatHistory, HttpChatHistory>();
                builder.Services.AddSingleton(new HttpClient { BaseAddress = new(builder.HostEnvironment.BaseAddress) });
                """;
            Insert("Online.Client/Program.cs", "await builder.Build()", clientServices);
            Write("Online.Client/ChatLine.cs", guide[0].Text);
            Write("Online.Client/HttpChatHistory.cs", guide[4].Text);
            foreach (var component in Example.InGuide("blazor-views.md").Concat(Example.InGuide("blazor-messages.md")).Append(guide[3]))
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

    public static async Task<string> BundleReactPageAsync()
    {
        await JavaScriptClient.BuiltAsync();
        using var folder = new TestFolder();
        var (modules, bundle) = (Path.Combine(JavaScriptClient.Folder, "node_modules"), Path.Combine(folder.FullName, "bundle.js"));
        folder.Write("ChatRoom.jsx", Example.InGuide("chat-history.md").Single(example => example.Language == "jsx").Text);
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
