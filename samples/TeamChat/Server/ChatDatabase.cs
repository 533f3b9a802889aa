using Dapper;
using Microsoft.Data.Sqlite;

namespace TeamChat;

/// <summary>Stores what must outlive a connection: users, settings, channel members and messages. All nodes share one database.</summary>
internal sealed class ChatDatabase(string connectionString)
{
    private const string SelectMessages =
        "SELECT Messages.Id, ClientId, AuthorId, Name AS AuthorName, Text, SentAt FROM Messages JOIN Users ON Users.Id = AuthorId";

    public static async Task<ChatDatabase> OpenAsync(string file)
    {
        var database = new ChatDatabase(new SqliteConnectionStringBuilder { DataSource = file }.ConnectionString);
        await database.ExecuteAsync(
            """
            PRAGMA journal_mode = WAL;
            CREATE TABLE IF NOT EXISTS Users (Id TEXT PRIMARY KEY, Name TEXT, Status TEXT);
            CREATE TABLE IF NOT EXISTS Contacts (UserId TEXT, ContactId TEXT, Relation TEXT, PRIMARY KEY (UserId, ContactId));
            CREATE TABLE IF NOT EXISTS Messages (
                Id INTEGER PRIMARY KEY, Channel TEXT, AuthorId TEXT, ClientId TEXT, Text TEXT, SentAt INTEGER,
                UNIQUE (Channel, AuthorId, ClientId)
            );
            CREATE TABLE IF NOT EXISTS Members (Channel TEXT, UserId TEXT, PRIMARY KEY (UserId, Channel));
            CREATE INDEX IF NOT EXISTS UsersByName ON Users (Name COLLATE NOCASE, Id);
            CREATE INDEX IF NOT EXISTS ContactsByContact ON Contacts (ContactId);
            CREATE INDEX IF NOT EXISTS MessagesByChannel ON Messages (Channel);
            """
        );
        return database;
    }

    public async Task<User> GetOrAddUserAsync(string id, string name)
    {
        await ExecuteAsync("INSERT OR IGNORE INTO Users VALUES (@id, @name, 'online')", new { id, name });
        return (await FindUserAsync(id))!;
    }

    public async Task<User?> FindUserAsync(string id) =>
        (await QueryAsync<User>("SELECT Id, Name, Status FROM Users WHERE Id = @id", new { id })).SingleOrDefault();

    public Task SetStatusAsync(string id, string status) =>
        ExecuteAsync("UPDATE Users SET Status = @status WHERE Id = @id", new { id, status });

    public Task<List<Contact>> GetContactsAsync(string userId) =>
        QueryAsync<Contact>(
            "SELECT Id, Name, Relation FROM Contacts JOIN Users ON Id = ContactId WHERE UserId = @userId ORDER BY Name COLLATE NOCASE",
            new { userId }
        );

    /// <param name="relation">Null removes the contact.</param>
    public Task SetRelationAsync(string userId, string contactId, string? relation) =>
        ExecuteAsync(
            relation is null
                ? "DELETE FROM Contacts WHERE UserId = @userId AND ContactId = @contactId"
                : "REPLACE INTO Contacts VALUES (@userId, @contactId, @relation)",
            new
            {
                userId,
                contactId,
                relation,
            }
        );

    public Task<List<string>> GetBlockedOrBlockingIdsAsync(string userId) =>
        QueryAsync<string>(
            """
            SELECT ContactId FROM Contacts WHERE UserId = @userId AND Relation = 'blocked'
            UNION SELECT UserId FROM Contacts WHERE ContactId = @userId AND Relation = 'blocked'
            """,
            new { userId }
        );

    /// <returns>False if the user is already a member.</returns>
    public async Task<bool> TryAddMemberAsync(string channel, string userId) =>
        await ExecuteAsync("INSERT OR IGNORE INTO Members VALUES (@channel, @userId)", new { channel, userId }) > 0;

    /// <summary>Returns the members that follow one in name order, whether or not they are online.</summary>
    public Task<List<Member>> GetMembersAsync(string channel, string search, Member after, int limit) =>
        QueryAsync<Member>(
            """
            SELECT Id, Name FROM Users JOIN Members ON UserId = Id
            WHERE Channel = @channel AND (Name COLLATE NOCASE, Id) > (@Name, @Id) AND instr(lower(Name), lower(@search))
            ORDER BY Name COLLATE NOCASE, Id LIMIT @limit
            """,
            new
            {
                channel,
                search,
                after.Name,
                after.Id,
                limit,
            }
        );

    /// <summary>Whether each ID is that of the user, of a friend, or of a member of one of the user's channels.</summary>
    public async Task<bool> MaySeeStatusesAsync(string userId, IReadOnlyCollection<string> ids)
    {
        var visible = await QueryAsync<string>(
            """
            SELECT ContactId FROM Contacts WHERE UserId = @userId AND Relation = 'friend' AND ContactId IN @ids
            UNION SELECT Other.UserId FROM Members AS Own JOIN Members AS Other USING (Channel)
            WHERE Own.UserId = @userId AND Other.UserId IN @ids
            """,
            new { userId, ids }
        );
        return !ids.Except([userId, .. visible]).Any();
    }

    /// <summary>Stores a message, unless this is a retry of one that is already stored.</summary>
    public async Task<Message> GetOrAddMessageAsync(string channel, string authorId, string clientId, string text)
    {
        var messages = await QueryAsync<Message>(
            $"""
            INSERT OR IGNORE INTO Messages VALUES (NULL, @channel, @authorId, @clientId, @text, unixepoch() * 1000);
            {SelectMessages} WHERE Channel = @channel AND AuthorId = @authorId AND ClientId = @clientId
            """,
            new
            {
                channel,
                authorId,
                clientId,
                text,
            }
        );
        return messages.Single();
    }

    /// <summary>Returns the latest 50 messages whose authors the reader has not blocked, oldest first.</summary>
    public Task<List<Message>> GetMessagesAsync(string channel, string readerId) =>
        QueryAsync<Message>(
            $"""
            SELECT * FROM (
                {SelectMessages}
                WHERE Channel = @channel
                    AND AuthorId NOT IN (SELECT ContactId FROM Contacts WHERE UserId = @readerId AND Relation = 'blocked')
                ORDER BY Messages.Id DESC LIMIT 50
            ) ORDER BY Id
            """,
            new { channel, readerId }
        );

    private async Task<int> ExecuteAsync(string sql, object? parameters = null)
    {
        await using var connection = new SqliteConnection(connectionString);
        return await connection.ExecuteAsync(sql, parameters);
    }

    private async Task<List<T>> QueryAsync<T>(string sql, object parameters)
    {
        await using var connection = new SqliteConnection(connectionString);
        return [.. await connection.QueryAsync<T>(sql, parameters)];
    }
}
