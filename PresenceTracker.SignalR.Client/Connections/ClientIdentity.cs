using System.Text.RegularExpressions;

namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>Builds <c>ID.ATTEMPT[.PLACE]</c>, which lets the server tell a reconnect from another device. Thread-safe.</summary>
internal sealed class ClientIdentity
{
    // Shared by all clients, so that the number also rises when an application passes the same ID to a new one.
    private static int _lastAttempt;

    private readonly string? _chosenId;
    private volatile string _id = "";
    private volatile string? _place;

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

    public void BeginLogin() => (_id, _place) = (_chosenId ?? $"{Guid.NewGuid():N}", null);

    /// <param name="place">This login's rank among the user's logins, so that a reconnect is not a newer one. Null forgets it.</param>
    public void SetPlace(string? place) => _place = place;

    public string NextAttempt() => $"{_id}.{Interlocked.Increment(ref _lastAttempt)}{(_place is { } place ? $".{place}" : "")}";
}
