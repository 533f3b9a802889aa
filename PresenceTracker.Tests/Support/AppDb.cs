using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;

namespace PresenceTracker.Tests.Support;

/// <summary>The application's database that the guides assume.</summary>
public sealed class AppDb(DbContextOptions<AppDb> options) : DbContext(options)
{
    public DbSet<User> Users => Set<User>();

    public DbSet<Member> Members => Set<Member>();

    public DbSet<Friendship> Friendships => Set<Friendship>();

    public DbSet<Block> Blocks => Set<Block>();

    public DbSet<Reader> Readers => Set<Reader>();

    /// <summary>Creates a SQLite database in memory, which exists until the returned context is disposed.</summary>
    public static async Task<AppDb> CreateAsync(params IEnumerable<object> rows)
    {
        var connection = new SqliteConnection($"Data Source={Guid.NewGuid()};Mode=Memory;Cache=Shared");
        await connection.OpenAsync();
        var db = new AppDb(new DbContextOptionsBuilder<AppDb>().UseSqlite(connection, contextOwnsConnection: true).Options);
        await db.Database.EnsureCreatedAsync();
        db.AddRange(rows);
        await db.SaveChangesAsync();
        return db;
    }

    /// <summary>Registers a scoped context for the same database.</summary>
    public IServiceCollection AddTo(IServiceCollection services)
    {
        var connection = Database.GetConnectionString();
        return services.AddDbContext<AppDb>(context => context.UseSqlite(connection));
    }

    public sealed record User(string Id, string DisplayName, bool AppearsOffline = false);

    [PrimaryKey(nameof(Room), nameof(UserId))]
    public sealed record Member(string Room, string UserId);

    [PrimaryKey(nameof(UserId), nameof(FriendId))]
    public sealed record Friendship(string UserId, string FriendId);

    [PrimaryKey(nameof(UserId), nameof(BlockedId))]
    public sealed record Block(string UserId, string BlockedId);

    [PrimaryKey(nameof(TicketId), nameof(UserId))]
    public sealed record Reader(int TicketId, string UserId);
}
