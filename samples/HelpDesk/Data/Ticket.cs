using Microsoft.EntityFrameworkCore;

namespace HelpDesk.Data;

public sealed class Ticket
{
    public int Id { get; init; }

    public required string Title { get; init; }

    public required string Description { get; init; }

    public required Agent Assignee { get; init; }

    /// <summary>Increases with each edit.</summary>
    public int Version { get; init; }

    /// <summary>Identifies the form that made the last edit, and its agent. That form can be saved again without a conflict.</summary>
    public string? LastEditedIn { get; init; }

    public List<Reply> Replies { get; } = [];
}

public sealed record Agent(string Id, string Name);

/// <param name="FormId">Identifies the form that was submitted, so that a repeated request adds no second reply.</param>
[Index(nameof(FormId), nameof(Text), IsUnique = true)]
public sealed record Reply(string Author, string Text, Guid FormId)
{
    public int Id { get; init; }
}

/// <summary>Gives an agent access to a ticket.</summary>
[PrimaryKey(nameof(TicketId), nameof(UserId))]
public sealed record Reader(int TicketId, string UserId);
