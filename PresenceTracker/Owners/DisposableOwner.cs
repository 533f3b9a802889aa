using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using PresenceTracker.Owners;

namespace PresenceTracker;

/// <summary>
/// The owner of a connection that ends when it is disposed. Create it with <see cref="Owner.UntilDisposed"/>, and pass it wherever an
/// <see cref="Owner"/> is expected. Thread-safe.
/// </summary>
public sealed class DisposableOwner : IDisposable
{
    // Keeps the generated ids apart from the application's own, and from those of other processes.
    private static readonly string IdPrefix = Guid.NewGuid().ToString("N")[..12];
    private static long _lastId;

    private readonly Owner _owner;
    private CancellationTokenSource? _ended;

    internal DisposableOwner(CancellationToken aborted)
    {
        _ended = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        var id = string.Create(CultureInfo.InvariantCulture, $"{IdPrefix}-{Interlocked.Increment(ref _lastId)}");
        _owner = new Owner.ConnectionOwner(id) { Lifetime = new ConnectionLifetime(id, _ended.Token) };
    }

    /// <inheritdoc cref="Owner.Id"/>
    public string Id => _owner.Id;

    /// <inheritdoc cref="ToOwner"/>
    [return: NotNullIfNotNull(nameof(owner))]
    public static implicit operator Owner?(DisposableOwner? owner) => owner?._owner;

    /// <summary>Converts to an <see cref="Owner"/> that has the same id, and ends at the same time.</summary>
    public Owner ToOwner() => _owner;

    /// <summary>
    /// Starts the leave grace of the owner's presences, and ends its logins. It does not wait for the tracker. Further calls do nothing.
    /// </summary>
    public void Dispose()
    {
        using var ended = Interlocked.Exchange(ref _ended, null);
        ended?.Cancel();
    }

    /// <summary>Returns <see cref="Id"/>.</summary>
    public override string ToString() => Id;
}
