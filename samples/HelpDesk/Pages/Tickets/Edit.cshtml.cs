using System.ComponentModel.DataAnnotations;
using HelpDesk.Data;
using Microsoft.AspNetCore.Mvc;
using Microsoft.EntityFrameworkCore;

namespace HelpDesk.Pages.Tickets;

public sealed class EditModel(AppDb db) : TicketPage
{
    [FromRoute]
    public int Id { get; set; }

    [BindProperty]
    public int Version { get; set; }

    [BindProperty, Required, StringLength(100)]
    public string Title { get; set; } = "";

    [BindProperty, Required, StringLength(2000)]
    public string Description { get; set; } = "";

    public async Task<IActionResult> OnGetAsync()
    {
        if (await db.TicketsOf(User).SingleOrDefaultAsync(ticket => ticket.Id == Id) is not { } found)
            return Denied();

        (Version, Title, Description) = (found.Version, found.Title, found.Description);
        return Page();
    }

    public async Task<IActionResult> OnPostAsync()
    {
        if (!ModelState.IsValid)
            return Page();

        // Presence shows who else is editing, but it is not a lock.
        var saved = await db.TicketsOf(User)
            .Where(ticket => ticket.Id == Id && ticket.Version == Version)
            .ExecuteUpdateAsync(row =>
                row.SetProperty(ticket => ticket.Title, Title)
                    .SetProperty(ticket => ticket.Description, Description)
                    .SetProperty(ticket => ticket.Version, Version + 1)
            );
        if (saved > 0)
            return RedirectToPage("Details", new { Id });

        ModelState.AddModelError("", "Another agent has changed this ticket. Copy your text, and open the ticket again.");
        return Page();
    }
}
