using HelpDesk.Data;
using Microsoft.AspNetCore.Mvc.RazorPages;
using Microsoft.EntityFrameworkCore;

namespace HelpDesk.Pages.Tickets;

public sealed class IndexModel(AppDb db) : PageModel
{
    public List<Ticket> Tickets { get; private set; } = [];

    public async Task OnGetAsync() =>
        Tickets = await db.TicketsOf(User).Include(ticket => ticket.Assignee).OrderBy(ticket => ticket.Id).ToListAsync();
}
