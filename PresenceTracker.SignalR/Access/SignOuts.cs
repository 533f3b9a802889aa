using System.Globalization;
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
/// <remarks>
/// A sign-in is a name, under which its sessions are registered, and an ID. For a token, these are the user ID and the <c>sid</c> claim.
/// A <see cref="CookieSignIn"/> is named by its own ID, because a sign-out cannot always compute the user ID.
/// </remarks>
internal sealed class SignOuts
{
    private const string SignInClaim = "sid";
    private const string OfCookie = "cookie";

    // A new version of a sign-in travels like a sign-out, with this prefix and the number as its ID.
    private const string VersionPrefix = "version-";

    private const int CountMax = 100_000;

    private static readonly TimeSpan RejectedFor = TimeSpan.FromMinutes(1);

    // Without the claim, the user's other devices and their next sign-in are rejected too.
    private static readonly TimeSpan RejectedWithoutClaimFor = TimeSpan.FromSeconds(5);

    // A Blazor circuit keeps its principal until the page is reloaded, and can subscribe long after the sign-out.
    private static readonly TimeSpan RememberedFor = TimeSpan.FromDays(1);

    private static readonly Refusal SignedOut = new(PresenceErrorCode.Unauthenticated, "The user has signed out.");

    // How long a sign-out request waits for silent nodes.
    private static readonly TimeSpan NotifyWithin = TimeSpan.FromSeconds(1);

    private readonly Tracker _tracker;
    private readonly TimeProvider _time;
    private readonly Dictionary<(string Name, string Id), long> _endedAt = [];
    private readonly Queue<((string Name, string Id) SignIn, long At)> _oldestFirst = [];
    private long? _lastAt;

    public SignOuts(Tracker tracker, TimeProvider? time = null)
    {
        (_tracker, _time) = (tracker, time ?? tracker.SystemClock);
        Extensions = new SignInExtensions(tracker, _time);
        tracker.Events.SignedOut += (name, signIn) => Add(name, signIn.Id, signIn.Age);
        tracker.RepeatSignOuts();
    }

    /// <summary>Raised with the name of a sign-in, once it is rejected.</summary>
    public event Action<string>? Added;

    /// <summary>Raised with the ID of a cookie's sign-in and its new <see cref="CookieSignIn.Version"/>.</summary>
    public event Action<string, int>? VersionChanged;

    /// <summary>Whether any user has just signed out, so that their tabs may now be connecting anonymously.</summary>
    public bool HasRecent
    {
        get
        {
            lock (_endedAt)
                return _lastAt is { } at && _time.GetElapsedTime(at) < RejectedFor;
        }
    }

    public long Timestamp => _time.GetTimestamp();

    public SignInExtensions Extensions { get; }

    /// <returns>Null in an application without a node.</returns>
    public static SignOuts? Find(IServiceProvider services) =>
        services.GetService<Tracker>() is null ? null : services.GetService<SignOuts>();

    /// <returns>A hash, because the claim can be long or secret. Empty if the user has no such claim.</returns>
    public static string SignInIdOf(ClaimsPrincipal user) =>
        user.FindAll(SignInClaim).LastOrDefault() is { } claim
            ? Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(claim.Value)), 0, 12)
            : "";

    /// <returns>Null unless the user of the request has signed out.</returns>
    public static Refusal? RefusalOf(HttpContext context)
    {
        var userId = context.RequestServices.GetRequiredService<IOptions<PresenceHubOptions>>().Value.UserIdOf(context.User);
        return context.RequestServices.GetService<SignOuts>()?.RefusalOf(CookieSignIn.Of(context)?.Id, userId, context.User);
    }

    /// <summary>A cookie's ID is never used again, so it is rejected for as long as it is remembered.</summary>
    public bool HasEnded(string cookieSignInId)
    {
        lock (_endedAt)
            return _endedAt.ContainsKey((cookieSignInId, OfCookie));
    }

    /// <summary>Ends a cookie's sign-in on every node. Never fails, because the application's sign-out must not.</summary>
    public async Task EndAsync(string cookieSignInId)
    {
        if (HasEnded(cookieSignInId))
            return;

        Add(cookieSignInId, OfCookie, age: TimeSpan.Zero);
        var notifying = _tracker.SignOutAsync(cookieSignInId, OfCookie);
        _tracker.Background.Observe(nameof(SignOuts), notifying);
        await notifying.WaitAsync(NotifyWithin, _tracker.SystemClock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public void AnnounceVersion(string cookieSignInId, int version)
    {
        var notice = string.Create(CultureInfo.InvariantCulture, $"{VersionPrefix}{version}");
        _tracker.Background.Observe(nameof(SignOuts), _tracker.SignOutAsync(cookieSignInId, notice));
    }

    /// <param name="cookieSignInId">Null if the user does not come from a cookie.</param>
    /// <param name="authenticatedAt">The <see cref="Timestamp"/> at which the principal was authenticated; null for now.</param>
    /// <returns>Null unless the user has signed out.</returns>
    public Refusal? RefusalOf(string? cookieSignInId, string? userId, ClaimsPrincipal? user, long? authenticatedAt = null)
    {
        if (cookieSignInId is not null && HasEnded(cookieSignInId))
            return SignedOut;
        if (userId is null || user is null)
            return null;

        // A cookie with the claim belongs to that sign-in too. Without it, the cookie may be another device's.
        var signInId = SignInIdOf(user);
        if (cookieSignInId is not null && signInId == "")
            return null;

        var rejectedFor = signInId == "" ? RejectedWithoutClaimFor : RejectedFor;
        lock (_endedAt)
        {
            var hasEnded = _endedAt.TryGetValue((userId, signInId), out var at);
            return hasEnded && _time.GetElapsedTime(at, authenticatedAt ?? Timestamp) < rejectedFor ? SignedOut : null;
        }
    }

    private void Add(string name, string signInId, TimeSpan age)
    {
        if (Extensions.TryAdd(name, signInId))
            return;

        if (signInId.StartsWith(VersionPrefix, StringComparison.Ordinal))
        {
            VersionChanged?.Invoke(name, int.Parse(signInId.AsSpan(VersionPrefix.Length), CultureInfo.InvariantCulture));
            return;
        }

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

            // A node can learn of a sign-out minutes later, and must then accept the user's next sign-in.
            var at = _time.GetTimestamp() - (long)(age.TotalSeconds * _time.TimestampFrequency);
            at = _endedAt[(name, signInId)] = Math.Max(at, _endedAt.GetValueOrDefault((name, signInId), at));
            _oldestFirst.Enqueue(((name, signInId), at));
            _lastAt = Math.Max(at, _lastAt ?? at);
        }

        Added?.Invoke(name);
    }
}
