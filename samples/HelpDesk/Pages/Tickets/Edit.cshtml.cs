using System.ComponentModel.DataAnnotations;
using System.Security.Claims;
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

    /// <summary>Recognizes a second save of the same form, after Back or a double click.</summary>
    [FromQuery]
    public Guid? FormId { get; set; }

    [BindProperty, Required, StringLength(100)]
    public string Title { get; set; } = "";

    [BindProperty, Required, TextLength(2000)]
    public string Description { get; set; } = "";

    // Includes the agent, because another agent can open a copy of the URL.
    private string OwnForm => $"{FormId} {User.FindFirstValue(ClaimTypes.NameIdentifier)}";

    public async Task<IActionResult> OnGetAsync()
    {
        if (await db.TicketsOf(User).SingleOrDefaultAsync(ticket => ticket.Id == Id) is not { } found)
            return Denied();
        if (Version is null || FormId is null)
            return RedirectToPage(
                new
                {
                    Id,
                    version = found.Version,
                    formId = Guid.NewGuid(),
                }
            );

        (Title, Description) = (found.Title, found.Description);
        return found.Version == Version || found.LastEditedIn == OwnForm ? Page() : Conflict();
    }

    public async Task<IActionResult> OnPostAsync()
    {
        if (!ModelState.IsValid)
            return Page();

        // Presence shows who else is editing, but it is not a lock.
        var updatedRows = await db.TicketsOf(User)
            .Where(ticket => ticket.Id == Id)
            .Where(ticket => ticket.Version == Version || ticket.LastEditedIn == OwnForm)
            .ExecuteUpdateAsync(row =>
                row.SetProperty(ticket => ticket.Title, Title)
                    .SetProperty(ticket => ticket.Description, Description)
                    .SetProperty(ticket => ticket.Version, ticket => ticket.Version + 1)
                    .SetProperty(ticket => ticket.LastEditedIn, OwnForm)
            );
        return updatedRows > 0 ? RedirectToPage("Details", new { Id }) : Conflict();
    }

    private PageResult Conflict()
    {
        ModelState.AddModelError("", "This ticket has changed since you opened the form. Copy your text, cancel, and edit it again.");
        return Page();
    }
}
