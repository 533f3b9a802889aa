using System.Security.Claims;
using HelpDesk.Data;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Mvc.RazorPages;
using Microsoft.EntityFrameworkCore;

namespace HelpDesk.Pages;

public sealed class SignInModel(AppDb db) : PageModel
{
    public List<Agent> Agents { get; private set; } = [];

    [FromQuery]
    public bool IsOutdated { get; set; }

    [FromQuery]
    public string? ReturnUrl { get; set; }

    public string Destination => Url.IsLocalUrl(ReturnUrl) ? ReturnUrl : "/";

    public async Task<IActionResult> OnGetAsync(string? id)
    {
        // After a double click, the second request is outdated because the first has signed the agent in.
        if (id is not null && id == User.FindFirstValue(ClaimTypes.NameIdentifier))
            return LocalRedirect(Destination);

        Agents = await db.Agents.OrderBy(agent => agent.Name).ToListAsync();
        return Page();
    }

    // A real application verifies a password here, or uses Identity or OpenID Connect.
    public async Task<IActionResult> OnPostAsync(string id)
    {
        if (await db.Agents.FindAsync(id) is not { } agent)
            return RedirectToPage();

        Claim[] claims = [new(ClaimTypes.NameIdentifier, agent.Id), new("name", agent.Name)];
        await HttpContext.SignInAsync(new(new ClaimsIdentity(claims, "demo")));
        return LocalRedirect(Destination);
    }

    public async Task<IActionResult> OnPostSignOutAsync()
    {
        await HttpContext.SignOutAsync();
        return RedirectToPage();
    }
}
