using System.Collections.Immutable;
using System.Security.Cryptography;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker;
using PresenceTracker.SignalR.Access;

namespace PlanningPoker;

public sealed record Voter(string Name);

public sealed record Table(string Story = "", int Round = 1, bool IsRevealed = false, DateTimeOffset? RevealsAt = null)
{
    public const int Seats = 4;

    /// <summary>By member ID, so that a vote outlasts its voter's connection.</summary>
    public ImmutableDictionary<string, string> Votes { get; init; } = [];

    public Table Revealed() => this with { IsRevealed = true, RevealsAt = null };
}

public sealed class PokerHub(HubRooms<Voter, Table> rooms) : Hub
{
    private static readonly string[] Cards = ["1", "2", "3", "5", "8", "13", "?"];

    private RoomMember<Voter> Me => rooms.Find(Context) ?? throw new HubException("Sit down at a table first.");

    public static PresenceAccess Admit(HubRoom<Voter, Table> room, Voter voter)
    {
        if (!room.IsOpen)
            return PresenceAccess.Refused("This table has been closed.");
        if (room.Members.Any(member => member.Meta.Name.Equals(voter.Name, StringComparison.OrdinalIgnoreCase)))
            return PresenceAccess.Refused("That name is taken at this table.");
        return room.Members.Count < Table.Seats ? PresenceAccess.Allowed : PresenceAccess.Refused("This table is full.");
    }

    /// <summary>What one client sees: its own vote, and the others' only after the reveal.</summary>
    public static object ViewOf(HubRoom<Voter, Table> room)
    {
        var table = room.State;
        var seats =
            from member in room.Members
            let vote = table.Votes.GetValueOrDefault(member.Id)
            let isMe = member.Id == room.Me.Id
            select new Seat(member.Meta.Name, isMe, HasVoted: vote is not null, table.IsRevealed || isMe ? vote : null);
        var secondsLeft = (table.RevealsAt - DateTimeOffset.UtcNow)?.TotalSeconds;
        return new View(room.Name, table.Story, table.Round, table.IsRevealed, secondsLeft, Cards, [.. seats]);
    }

    public override Task OnConnectedAsync() => rooms.WatchRoomsAsync(Context, prefix: "", limit: 50);

    /// <param name="secret">Identifies the guest through a reload. Use your sign-in instead, if you have one.</param>
    /// <param name="isReturning">Whether the page sits down again by itself, which must not open a table that was closed.</param>
    public async Task Sit(string table, string name, byte[] secret, bool isReturning)
    {
        var (room, voter) = (Check(table, "a table").ToLowerInvariant(), new Voter(Check(name, "your name")));
        if (!isReturning)
            await rooms.CreateAsync(room, new Table());

        var previous = rooms.Find(Context);
        await rooms.EnterAsync(Context, room, voter, guestId: Convert.ToHexString(SHA256.HashData(secret)));
        if (previous is not null && previous.Room != room)
            await rooms.LeaveAsync(Context, previous.Room);
    }

    // The second call of a double click finds no table, as in Close.
    public Task Leave() => rooms.Find(Context) is { } me ? rooms.LeaveAsync(Context, me.Room) : Task.CompletedTask;

    public Task Vote(int round, string card)
    {
        var id = Cards.Contains(card) ? Me.Id : throw new HubException("That card is not in the deck.");
        return UpdateRoundAsync(round, table => table with { Votes = table.Votes.SetItem(id, card) });
    }

    public Task Reveal(int round) => UpdateRoundAsync(round, table => table.Revealed());

    public Task StartTimer(int round) => UpdateRoundAsync(round, table => table with { RevealsAt = DateTimeOffset.UtcNow.AddSeconds(10) });

    public Task StartRound(string story) => rooms.TryUpdateStateAsync(Me.Room, room => new(Check(story, "a story"), room.State.Round + 1));

    public Task Close() =>
        rooms.Find(Context) is { } me ? rooms.CloseAsync(me.Room, $"{me.Meta.Name} has closed the table.") : Task.CompletedTask;

    private static string Check(string? text, string what) =>
        text?.Trim() is { Length: > 0 and <= 60 } trimmed ? trimmed : throw new HubException($"Enter {what} of up to 60 characters.");

    // A click can arrive after another player has ended the round that it was meant for.
    private Task UpdateRoundAsync(int round, Func<Table, Table> update) =>
        rooms.TryUpdateStateAsync(Me.Room, room => room.State.Round == round && !room.State.IsRevealed ? update(room.State) : room.State);

    private sealed record Seat(string Name, bool IsMe, bool HasVoted, string? Vote);

    private sealed record View(string Name, string Story, int Round, bool IsRevealed, double? SecondsLeft, string[] Cards, Seat[] Seats);
}
