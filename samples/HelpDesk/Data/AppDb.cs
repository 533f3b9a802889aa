using System.Security.Claims;
using Microsoft.EntityFrameworkCore;

namespace HelpDesk.Data;

public sealed class AppDb(DbContextOptions<AppDb> options) : DbContext(options)
{
    public DbSet<Agent> Agents => Set<Agent>();

    public DbSet<Ticket> Tickets => Set<Ticket>();

    public DbSet<Reader> Readers => Set<Reader>();

    /// <summary>The tickets that a user may read and edit.</summary>
    public IQueryable<Ticket> TicketsOf(ClaimsPrincipal user)
    {
        var userId = user.FindFirstValue(ClaimTypes.NameIdentifier);
        return Tickets.Where(ticket => Readers.Any(reader => reader.TicketId == ticket.Id && reader.UserId == userId));
    }
}
