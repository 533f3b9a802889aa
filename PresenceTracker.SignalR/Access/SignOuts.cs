using System.Security.Claims;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Access;

/// <summary>
/// Remembers recent sign-outs from any node, to reject their credentials. A browser keeps its cookie until the response to the sign-out
/// arrives, and its tabs would reconnect with it. Thread-safe.
/// </summary>
internal sealed class SignOuts
{
    private const string SignInClaim = "sid";
    private const int CountMax = 100_000;

    private static readonly TimeSpan RejectedFor = TimeSpan.FromMinutes(1);

    // Without the claim, the user's other devices and their next sign-in are rejected too.
    private static readonly TimeSpan RejectedWithoutClaimFor = TimeSpan.FromSeconds(5);

    // A Blazor circuit keeps its principal until the page is reloaded, and can subscribe long after the sign-out.
    private static readonly TimeSpan RememberedFor = TimeSpan.FromDays(1);

    private static readonly Refusal SignedOut = new(PresenceErrorCode.Unauthenticated, "The user has signed out.");

    private readonly TimeProvider _time;
    private readonly Dictionary<(string UserId, string SignInId), long> _endedAt = [];
    private readonly Queue<((string UserId, string SignInId) SignIn, long At)> _oldestFirst = [];

    public SignOuts(Tracker tracker, TimeProvider? time = null)
    {
        _time = time ?? tracker.SystemClock;
        tracker.Events.SignedOut += Add;
    }

    /// <summary>Raised with the user ID, once <see cref="RefusalOf(string, ClaimsPrincipal, long?)"/> rejects the sign-in.</summary>
    public event Action<string>? Added;

    public long Timestamp => _time.GetTimestamp();

    /// <returns>A hash, because the claim can be long or secret. Empty if the user has no such claim.</returns>
    public static string SignInIdOf(ClaimsPrincipal user) =>
        user.FindAll(SignInClaim).LastOrDefault() is { } claim
            ? Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(claim.Value)), 0, 12)
            : "";

    /// <returns>Null unless the user of the request has signed out.</returns>
    public static Refusal? RefusalOf(HttpContext context)
    {
        var userId = context.RequestServices.GetRequiredService<IOptions<PresenceHubOptions>>().Value.UserIdOf(context.User);
        return context.RequestServices.GetService<SignOuts>()?.RefusalOf(userId, context.User);
    }

    /// <param name="authenticatedAt">The <see cref="Timestamp"/> at which the principal was authenticated; null for now.</param>
    /// <returns>Null unless the user has signed out.</returns>
    public Refusal? RefusalOf(string? userId, ClaimsPrincipal? user, long? authenticatedAt = null)
    {
        if (userId is null || user is null)
            return null;

        var signInId = SignInIdOf(user);
        var rejectedFor = signInId == "" ? RejectedWithoutClaimFor : RejectedFor;
        lock (_endedAt)
        {
            var hasEnded = _endedAt.TryGetValue((userId, signInId), out var at);
            return hasEnded && _time.GetElapsedTime(at, authenticatedAt ?? Timestamp) < rejectedFor ? SignedOut : null;
        }
    }

    private void Add(string userId, string signInId)
    {
        lock (_endedAt)
        {
            while (
                _oldestFirst.TryPeek(out var oldest) && (_oldestFirst.Count >= CountMax || _time.GetElapsedTime(oldest.At) >= RememberedFor)
            )
            {
                _oldestFirst.Dequeue();
                if (_endedAt.GetValueOrDefault(oldest.SignIn) == oldest.At)
                    _endedAt.Remove(oldest.SignIn);
            }

            var now = _endedAt[(userId, signInId)] = _time.GetTimestamp();
            _oldestFirst.Enqueue(((userId, signInId), now));
        }

        Added?.Invoke(userId);
    }
}
