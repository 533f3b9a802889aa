using Microsoft.AspNetCore.SignalR;
using PresenceTracker;
using PresenceTracker.SignalR.Access;

namespace PlanningPoker;

/// <param name="Round">The round of the vote. A new round makes all votes outdated, without an update of each member.</param>
public sealed record Voter(string Name, string? Vote = null, int Round = 0);

public sealed record Table(string Story = "", int Round = 1, bool IsRevealed = false, int Seats = 4);

public sealed class PokerHub(HubRooms<Voter, Table> rooms) : Hub
{
    private static readonly string[] Cards = ["1", "2", "3", "5", "8", "13", "?"];

    private RoomMember<Voter> Me => rooms.Find(Context) ?? throw new HubException("Sit down at a table first.");

    public static PresenceAccess Admit(HubRoom<Voter, Table> room, Voter voter) =>
        room.Members.Count >= room.State.Seats ? PresenceAccess.Refused("This table is full.")
        : room.Members.Any(member => member.Meta.Name.Equals(voter.Name, StringComparison.OrdinalIgnoreCase))
            ? PresenceAccess.Refused("That name is taken at this table.")
        : PresenceAccess.Allowed;

    /// <summary>What one client sees: its own vote, and the others' only after the reveal.</summary>
    public static object ViewOf(HubRoom<Voter, Table> room) =>
        new
        {
            room.Name,
            room.State.Story,
            room.State.IsRevealed,
            Cards,
            Seats = room
                .Members.Select(member => new
                {
                    member.Meta.Name,
                    IsMe = member.Id == room.Me.Id,
                    HasVoted = member.Meta.Round == room.State.Round,
                    Vote = member.Meta.Round == room.State.Round && (room.State.IsRevealed || member.Id == room.Me.Id)
                        ? member.Meta.Vote
                        : null,
                })
                .ToList(),
        };

    public override Task OnConnectedAsync() => rooms.WatchRoomsAsync(Context);

    public async Task Sit(string table, string name)
    {
        (table, name) = (Check(table, "a table"), Check(name, "your name"));
        var previous = rooms.Find(Context);
        if (previous?.Room == table)
            return;

        // After a reload, the guest is still listed, and keeps the name and the vote.
        var seated = rooms.List(table).FirstOrDefault(member => member.Id == Context.UserIdentifier);
        await rooms.EnterAsync(Context, table, seated?.Meta ?? new Voter(name));
        if (previous is not null)
            await rooms.LeaveAsync(Context, previous.Room);
    }

    // The second call of a double click finds no table, as in Close.
    public Task Leave() => rooms.Find(Context) is { } me ? rooms.LeaveAsync(Context, me.Room) : Task.CompletedTask;

    public async Task Vote(string card)
    {
        if (!Cards.Contains(card))
            throw new HubException("That card is not in the deck.");

        var me = Me;
        var table = await rooms.FindStateAsync(me.Room) ?? new Table();
        if (table.IsRevealed)
            throw new HubException("The votes are revealed. Start a new round.");

        await rooms.UpdateAsync(Context, me.Room, me.Meta with { Vote = card, Round = table.Round });
    }

    public Task Reveal() => rooms.UpdateStateAsync(Me.Room, table => table with { IsRevealed = true });

    public Task StartRound(string story) =>
        rooms.UpdateStateAsync(Me.Room, table =>
            table with
            {
                Story = Check(story, "a story"),
                Round = table.Round + 1,
                IsRevealed = false,
            }
        );

    public Task Close() =>
        rooms.Find(Context) is { } me ? rooms.CloseAsync(me.Room, $"{me.Meta.Name} has closed the table.") : Task.CompletedTask;

    private static string Check(string? text, string what) =>
        text?.Trim() is { Length: > 0 and <= 60 } trimmed ? trimmed : throw new HubException($"Enter {what} of up to 60 characters.");
}
