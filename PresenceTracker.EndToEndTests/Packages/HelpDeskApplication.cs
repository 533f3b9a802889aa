using PresenceTracker.EndToEndTests.Clients;
using PresenceTracker.Tests.Docs;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>The HelpDesk sample, built from the packages. Ann and Bob may read all three tickets, and Eve only tickets 2 and 3.</summary>
internal static class HelpDeskApplication
{
    public const string Name = "HelpDesk";

    /// <summary>The scripts in npm packages that swap pages. Pass a name to <c>/login/USER?library=</c> to use it for that user.</summary>
    public static readonly Dictionary<string, string> Libraries = new()
    {
        ["htmx2"] = "htmx-2/dist/htmx.min.js",
        ["htmx4"] = "htmx.org/dist/htmx.min.js",
        ["turbo"] = "@hotwired/turbo/dist/turbo.es2017-umd.js",
    };

    private const string Controller = """
        using System.Security.Claims;
        using HelpDesk.Data;
        using Microsoft.AspNetCore.Authentication;
        using Microsoft.AspNetCore.Mvc;
        using PresenceTracker;

        public sealed class TicketsController(AppDb db, Tracker tracker) : Controller
        {
            [HttpGet("/mvc/{id}")] public IActionResult Details(int id) => View(db.Tickets.Find(id));
            [HttpGet("/mvc/{id}/edit")] public IActionResult Edit(int id) => View(db.Tickets.Find(id));
            [HttpGet("/topics/{name}")] public string Topics(string name) => string.Join(' ', tracker.TopicsOf(IdOf(name)).Order());

            [HttpGet("/login/{name}")]
            public async Task<IActionResult> Login(string name, string? library)
            {
                Claim[] claims = [new(ClaimTypes.NameIdentifier, IdOf(name)), new("name", name), new("library", library ?? "")];
                await HttpContext.SignInAsync(new(new ClaimsIdentity(claims, "password")));
                return Redirect("/");
            }

            private string IdOf(string name) => db.Agents.Single(agent => agent.Name == name).Id;
        }
        """;

    private const string Head = """
        @{ var library = User.FindFirstValue("library"); }
        <meta name="turbo-prefetch" content="false">
        @if (library is { Length: > 0 }) { <script src="/@(library).js"></script> }
        """;

    private const string Links = """
        <nav>
        <p id="path">@Context.Request.Path</p>
        @foreach (var path in new[] { "/", "/tickets/1", "/tickets/01", "/tickets/1/edit", "/tickets/2", "/mvc/1", "/mvc/2", "/mvc/2/edit" })
        { <a href="@path" hx-boost="true">@path</a> }
        <a href="/login/Eve?library=@User.FindFirstValue("library")" hx-boost="true">Sign in as Eve</a>
        </nav>
        """;

    /// <summary>Adds what "Show who is viewing a record" covers and the sample does not: MVC views, htmx and Turbo.</summary>
    public static async Task<UserPrograms> BuildWithSwapsAsync(string folder, string packages)
    {
        var programs = await UserPrograms.WithPackagesAsync(folder, packages);
        await ThirdPartyClients.InstalledAsync();
        var view = $$"""
            @using HelpDesk
            @model HelpDesk.Data.Ticket
            @{ Layout = "_Layout"; var ticket = Model; }
            {{Example.InGuide("record-viewers.md")[2].Text}}
            """;
        await programs.AddHelpDeskAsync([
            .. Libraries.Select(library =>
                ($"wwwroot/{library.Key}.js", Repository.Read(ThirdPartyClients.Folder, "node_modules", library.Value))
            ),
            ("TicketsController.cs", Controller),
            ("Views/Tickets/Details.cshtml", view),
            ("Views/Tickets/Edit.cshtml", view.Replace("join ", """join meta='{"activity":"editing"}' """)),
            Insert("Program.cs", ("builder.Services.AddControllersWithViews();", "var app ="), ("app.MapControllers();", "app.MapRazor")),
            Insert("Pages/Shared/_Layout.cshtml", (Head, "</head>"), (Links, "<main>")),
        ]);
        return programs;
    }

    private static (string, string) Insert(string file, params (string Text, string Before)[] parts) =>
        (
            file,
            parts.Aggregate(Repository.Read("samples", Name, file), (text, part) =>
                text.Insert(text.IndexOf(part.Before, StringComparison.Ordinal), $"{part.Text}\n")
            )
        );
}
