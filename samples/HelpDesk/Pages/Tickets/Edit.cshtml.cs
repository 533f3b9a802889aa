using System.ComponentModel.DataAnnotations;
using HelpDesk.Data;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Mvc.RazorPages;
using Microsoft.EntityFrameworkCore;

namespace HelpDesk.Pages.Tickets;

public sealed class EditModel(AppDb db) : TicketPage
{
    [FromRoute]
    public int Id { get; set; }

    /// <summary>
    /// The version that the agent began to edit. It is in the URL, because after Back a browser restores the draft, but would load the
    /// newest version into a hidden field.
    /// </summary>
    [FromQuery]
    public int? Version { get; set; }

    [BindProperty, Required, StringLength(100)]
    public string Title { get; set; } = "";

    [BindProperty, Required, StringLength(2000)]
    public string Description { get; set; } = "";

    public async Task<IActionResult> OnGetAsync()
    {
        if (await db.TicketsOf(User).SingleOrDefaultAsync(ticket => ticket.Id == Id) is not { } found)
            return Denied();
        if (Version is null)
            return RedirectToPage(new { Id, version = found.Version });

        (Title, Description) = (found.Title, found.Description);
        return found.Version == Version ? Page() : Conflict();
    }

    public async Task<IActionResult> OnPostAsync()
    {
        if (!ModelState.IsValid)
            return Page();

        // Presence shows who else is editing, but it is not a lock.
        var stored = db.TicketsOf(User).Where(ticket => ticket.Id == Id);
        await stored
            .Where(ticket => ticket.Version == Version)
            .ExecuteUpdateAsync(row =>
                row.SetProperty(ticket => ticket.Title, Title)
                    .SetProperty(ticket => ticket.Description, Description)
                    .SetProperty(ticket => ticket.Version, ticket => ticket.Version + 1)
            );

        // Also true for the second request of a double click, which updates no row.
        var isSaved = await stored.AnyAsync(ticket => ticket.Title == Title && ticket.Description == Description);
        return isSaved ? RedirectToPage("Details", new { Id }) : Conflict();
    }

    private PageResult Conflict()
    {
        ModelState.AddModelError("", "This ticket has changed since you opened the form. Copy your text, cancel, and edit it again.");
        return Page();
    }
}
