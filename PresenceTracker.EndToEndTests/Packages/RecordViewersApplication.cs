using Microsoft.EntityFrameworkCore.Infrastructure;
using PresenceTracker.EndToEndTests.Clients;
using PresenceTracker.Tests.Docs;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>
/// An application with cookies and the code of "Show who is viewing a record". A ticket's page is a Razor Page, and its editor is an MVC
/// view. Ann and Bob may read tickets 1 and 2, and Eve only ticket 2.
/// </summary>
internal static class RecordViewersApplication
{
    public const string Name = "Tickets";

    /// <summary>The npm packages of htmx. Pass one to <c>/login/NAME?htmx=</c> to boost that user's links.</summary>
    public static readonly string[] HtmxPackages = ["htmx-2", "htmx.org"];

    private const string Services = """
        var builder = WebApplication.CreateBuilder(args);
        builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning).AddFilter("Microsoft.EntityFrameworkCore", LogLevel.Warning);
        builder.Services.AddMvc();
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
        app.MapRazorPages();
        app.MapControllers();
        app.MapGet("/topics/{name}", (string name, Tracker tracker) => string.Join(' ', tracker.TopicsOf($"id-{name}")));
        app.MapGet("/login/{name}", async (string name, HttpContext http, string htmx = "") =>
        {
            Claim[] claims = [new(ClaimTypes.NameIdentifier, $"id-{name}"), new("name", name), new("htmx", htmx)];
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
            [HttpGet("/edit/{id}")]
            public IActionResult Edit(int id) => View(new Ticket(id));
        }
        """;

    public static async Task<UserPrograms> BuildAsync(string folder, string packages)
    {
        var programs = await UserPrograms.WithPackagesAsync(folder, packages);
        var guide = Example.InGuide("record-viewers.md");
        var (server, partial, usage, script) = (guide[0].Text, guide[1].Text, guide[2].Text, guide[3].Text);
        await ThirdPartyClients.InstalledAsync();
        foreach (var htmx in HtmxPackages)
            Write($"wwwroot/{htmx}.js", Repository.Read(ThirdPartyClients.Folder, "node_modules", htmx, "dist", "htmx.min.js"));

        Write("Types.cs", Types);
        Write("_ViewImports.cshtml", "@addTagHelper *, Microsoft.AspNetCore.Mvc.TagHelpers");
        Write("_ViewStart.cshtml", """@{ Layout = "_Layout"; }""");
        Write("Pages/Shared/_Layout.cshtml", LayoutWith(script));
        Write("Pages/Shared/_Viewers.cshtml", partial);
        Write(
            "Pages/Index.cshtml",
            $"@page\n@foreach (var ticket in new Ticket[] {{ new(1), new(2) }}) {{ {usage.Replace("viewing", "row")} }}"
        );
        Write(
            "Pages/Details.cshtml",
            $"@page \"/view/{{id}}\"\n@{{ var ticket = new Ticket(Convert.ToInt32(RouteData.Values[\"id\"])); }}\n{usage}"
        );
        Write("Views/Tickets/Edit.cshtml", $"@model Ticket\n@{{ var ticket = Model; }}\n{usage.Replace("viewing", "editing")}");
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
    }

    private static string LayoutWith(string script) =>
        $$"""
            <!DOCTYPE html>
            <html>
            <head>
            @if (User.FindFirstValue("htmx") is { Length: > 0 } htmx) { <script src="/@(htmx).js"></script> }
            {{script}}
            </head>
            <body>
            <h1>@Context.Request.Path</h1>
            @foreach (var path in new[] { "/", "/view/1", "/view/01", "/edit/1", "/view/2" }) { <a href="@path" hx-boost="true">@path</a> }
            @RenderBody()
            </body>
            </html>
            """;
}
