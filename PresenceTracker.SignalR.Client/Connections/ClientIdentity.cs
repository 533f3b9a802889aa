using System.Text.RegularExpressions;

namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>
/// Builds the identity that a client sends with each connection attempt: <c>ID.ATTEMPT[.PLACE]</c>. ID tells a reconnect from another
/// device, ATTEMPT orders the reconnects, and PLACE keeps a reconnect from counting as the user's newest login. Thread-safe.
/// </summary>
internal sealed class ClientIdentity
{
    // Shared by all clients, so that the number also rises when an application passes the same ID to a new one.
    private static int _lastAttempt;

    private readonly string? _chosenId;
    private volatile string _id = "";
    private volatile string? _place;
    private volatile bool _isStart;

    public ClientIdentity(PresenceHubClientOptions? options)
    {
        _chosenId = options?.ClientId;
        if (_chosenId is not null && !Regex.IsMatch(_chosenId, @"\A[A-Za-z0-9_-]{16,64}\z"))
            throw new ArgumentException(
                $"Invalid ClientId '{_chosenId}'. Expected 16 to 64 letters, digits, hyphens or underscores, such as a GUID.",
                nameof(options)
            );

        BeginLogin();
    }

    /// <summary>Whether the application has started the current attempt. Unlike a retry or reconnect, it may renew a cookie.</summary>
    public bool IsStart
    {
        get => _isStart;
        set => _isStart = value;
    }

    // Also called after the server has stopped the client, so that its next connection counts as a new login.
    public void BeginLogin() => (_id, _place) = (_chosenId ?? $"{Guid.NewGuid():N}", null);

    /// <param name="place">The position of this login among the user's logins, as the server sent it. Null forgets it.</param>
    public void SetPlace(string? place) => _place = place;

    public string NextAttempt() => $"{_id}.{Interlocked.Increment(ref _lastAttempt)}{(_place is { } place ? $".{place}" : "")}";
}
