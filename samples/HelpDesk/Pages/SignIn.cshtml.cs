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

    public async Task OnGetAsync() => Agents = await db.Agents.OrderBy(agent => agent.Name).ToListAsync();

    // A real application verifies a password here, or uses Identity or OpenID Connect.
    public async Task<IActionResult> OnPostAsync(string id, string? returnUrl)
    {
        if (await db.Agents.FindAsync(id) is not { } agent)
            return RedirectToPage();

        Claim[] claims = [new(ClaimTypes.NameIdentifier, agent.Id), new("name", agent.Name)];
        await HttpContext.SignInAsync(new(new ClaimsIdentity(claims, "demo")));
        return LocalRedirect(Url.IsLocalUrl(returnUrl) ? returnUrl : "~/");
    }

    public async Task<IActionResult> OnPostSignOutAsync()
    {
        await HttpContext.SignOutAsync();
        return RedirectToPage();
    }
}
