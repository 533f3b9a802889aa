using Microsoft.EntityFrameworkCore.Infrastructure;
using PresenceTracker.EndToEndTests.Clients;
using PresenceTracker.Tests.Docs;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>
/// An application with cookies and the code of "Show who is viewing a record". It has the same pages as Razor Pages and, on a
/// node that has a seed, as MVC views. Ann and Bob may read tickets 1 and 2, and Eve only ticket 2.
/// </summary>
internal static class RecordViewersApplication
{
    public const string Name = "Tickets";

    /// <summary>The scripts in npm packages that swap pages. Pass a name to <c>/login/USER?library=</c> to use it for that user.</summary>
    public static readonly Dictionary<string, string> Libraries = new()
    {
        ["htmx2"] = "htmx-2/dist/htmx.min.js",
        ["htmx4"] = "htmx.org/dist/htmx.min.js",
        ["turbo"] = "@hotwired/turbo/dist/turbo.es2017-umd.js",
    };

    private const string Services = """
        var builder = WebApplication.CreateBuilder(args);
        builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning).AddFilter("Microsoft.EntityFrameworkCore", LogLevel.Warning);
        var isMvc = builder.Configuration["Presence:Seeds:0"] is not null;
        _ = isMvc ? builder.Services.AddControllersWithViews() : builder.Services.AddRazorPages();
        builder.Services.AddAuthentication().AddCookie();
        builder.Services.AddDataProtection().UseEphemeralDataProtectionProvider();
        builder.Services.AddDbContext<AppDb>(db => db.UseSqlite($"Data Source={builder.Environment.ContentRootPath}/tickets.db"));

        """;

    private const string Endpoints = """
        var app = builder.Build();
        var db = app.Services.CreateScope().ServiceProvider.GetRequiredService<AppDb>();
        if (db.Database.EnsureCreated())
            db.Readers.AddRange(new(1, "id-Ann"), new(2, "id-Ann"), new(1, "id-Bob"), new(2, "id-Bob"), new(2, "id-Eve"));
        db.SaveChanges();
        app.MapStaticAssets();
        if (isMvc) app.MapControllers(); else app.MapRazorPages();
        app.MapGet("/topics/{name}", (string name, Tracker tracker) => string.Join(' ', tracker.TopicsOf($"id-{name}")));
        app.MapGet("/login/{name}", async (string name, HttpContext http, string library = "") =>
        {
            Claim[] claims = [new(ClaimTypes.NameIdentifier, $"id-{name}"), new("name", name), new("library", library)];
            await http.SignInAsync(new(new ClaimsIdentity(claims, "password")));
            return Results.Redirect("/");
        });
        app.MapPresenceHub();
        app.Run();
        """;

    private const string Types = """
        global using System.Security.Claims;
        global using Microsoft.AspNetCore.Authentication;
        global using Microsoft.AspNetCore.DataProtection;
        using Microsoft.AspNetCore.Mvc;
        using Microsoft.EntityFrameworkCore;

        public sealed record Ticket(int Id);

        [PrimaryKey(nameof(TicketId), nameof(UserId))]
        public sealed record Reader(int TicketId, string UserId);

        public sealed class AppDb(DbContextOptions<AppDb> options) : DbContext(options)
        {
            public DbSet<Reader> Readers => Set<Reader>();
        }

        public sealed class TicketsController : Controller
        {
            [HttpGet("/")] public IActionResult Index() => View();
            [HttpGet("/view/{id}")] public IActionResult Details() => View();
            [HttpGet("/edit/{id}")] public IActionResult Edit() => View();
        }
        """;

    public static async Task<UserPrograms> BuildAsync(string folder, string packages)
    {
        var programs = await UserPrograms.WithPackagesAsync(folder, packages);
        var guide = Example.InGuide("record-viewers.md");
        var (server, script, usage) = (guide[0].Text, guide[1].Text, guide[2].Text);
        await ThirdPartyClients.InstalledAsync();
        foreach (var (library, path) in Libraries)
            Write($"wwwroot/{library}.js", Repository.Read(ThirdPartyClients.Folder, "node_modules", path));

        Write("Types.cs", Types);
        Write("_ViewImports.cshtml", "@addTagHelper *, Microsoft.AspNetCore.Mvc.TagHelpers");
        Write("_ViewStart.cshtml", """@{ Layout = "_Layout"; }""");
        Write("Views/Shared/_Layout.cshtml", LayoutWith(script));
        const string Ticket = """@{ var ticket = new Ticket(Convert.ToInt32(ViewContext.RouteData.Values["id"])); }""";
        var row = usage[usage.IndexOf('<')..].Replace("join ", "");
        WritePage("Index", "/", $"@foreach (var ticket in new Ticket[] {{ new(1), new(2) }}) {{ {row} }}");
        WritePage("Details", "/view/{id}", $"{Ticket}\n{usage}");
        WritePage("Edit", "/edit/{id}", $"{Ticket}\n" + usage.Replace("join ", """join meta='{"activity":"editing"}' """));
        var program = server
            .Insert(server.IndexOf("builder.", StringComparison.Ordinal), Services)
            .Replace("app.MapPresenceHub();", Endpoints);
        await programs.AddAsync(
            Name,
            program,
            ["PresenceTracker.SignalR"],
            ("Microsoft.EntityFrameworkCore.Sqlite", ProductInfo.GetVersion())
        );
        return programs;

        void Write(string file, string text) => programs.Write(Path.Combine(Name, file), text);

        void WritePage(string name, string route, string body)
        {
            Write($"Pages/{name}.cshtml", $"@page \"{route}\"\n{body}");
            Write($"Views/Tickets/{name}.cshtml", body);
        }
    }

    private static string LayoutWith(string script) =>
        $$"""
            @{ var library = User.FindFirstValue("library"); }
            <!DOCTYPE html>
            <html>
            <head>
            <meta name="turbo-prefetch" content="false">
            @if (library is { Length: > 0 }) { <script src="/@(library).js"></script> }
            {{script}}
            </head>
            <body class="@(ViewContext.RouteData.Values.ContainsKey("controller") ? "mvc" : "pages")">
            <h1>@Context.Request.Path</h1>
            @foreach (var path in new[] { "/", "/view/1", "/view/01", "/edit/1", "/view/2", "/edit/2" })
            { <a href="@path" hx-boost="true">@path</a> }
            <a href="/login/Eve?library=@library" hx-boost="true">Sign in as Eve</a>
            @RenderBody()
            </body>
            </html>
            """;
}
