using System.ComponentModel.DataAnnotations;
using System.Security.Claims;
using HelpDesk.Data;
using Microsoft.AspNetCore.Mvc;
using Microsoft.EntityFrameworkCore;

namespace HelpDesk.Pages.Tickets;

public sealed class DetailsModel(AppDb db) : TicketPage
{
    public Ticket Ticket { get; private set; } = null!;

    [BindProperty]
    public Guid FormId { get; set; } = Guid.NewGuid();

    [BindProperty, Required, TextLength(2000)]
    public string Reply { get; set; } = "";

    public async Task<IActionResult> OnGetAsync(int id) => await TryLoadAsync(id) ? Page() : Denied();

    public async Task<IActionResult> OnPostAsync(int id)
    {
        if (!await TryLoadAsync(id))
            return Denied();
        if (!ModelState.IsValid)
            return Page();

        var author = User.FindFirstValue("name");
        await db.Database.ExecuteSqlAsync(
            $"INSERT INTO Reply (TicketId, Author, Text, FormId) VALUES ({id}, {author}, {Reply}, {FormId}) ON CONFLICT DO NOTHING"
        );
        return RedirectToPage(new { id });
    }

    private async Task<bool> TryLoadAsync(int id)
    {
        var tickets = db.TicketsOf(User).Include(ticket => ticket.Assignee).Include(ticket => ticket.Replies.OrderBy(reply => reply.Id));
        if (await tickets.SingleOrDefaultAsync(ticket => ticket.Id == id) is not { } found)
            return false;

        Ticket = found;
        return true;
    }
}
