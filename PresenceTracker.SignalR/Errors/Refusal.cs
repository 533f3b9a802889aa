using System.Text.Json;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Errors;

/// <summary>A failure as a client sees it. Every endpoint reports failures through this type, so that they agree on codes.</summary>
internal sealed record Refusal(PresenceErrorCode Code, string Message)
{
    // Equal to the timeout of a call between nodes, so the calls that occupy a node now have ended by the retry. A node that is starting or
    // full may need several attempts.
    private const string RetryAfterSeconds = "1";

    /// <summary>For an unexpected exception, whose message must not reach the client.</summary>
    public static Refusal Internal { get; } = new(PresenceErrorCode.InternalError, "The server failed to handle the request.");

    public static Refusal ConnectionClosed { get; } = new(PresenceErrorCode.Unavailable, "The connection is closed.");

    public static Refusal CheckFailed { get; } = new(PresenceErrorCode.Unavailable, "The server could not check access. Subscribe again.");

    public static Refusal Stopping { get; } = new(PresenceErrorCode.Unavailable, "The node is stopping.");

    public static Refusal Full { get; } =
        new(PresenceErrorCode.Overloaded, "The node is near its memory limit. Retry later, or use another node.");

    public static Refusal NotReady { get; } =
        new(
            PresenceErrorCode.Unavailable,
            "The node is not ready: it is still synchronizing with the cluster, it has stopped, "
                + "or one of its shards (which each handle a subset of the topics) is down."
        );

    /// <summary>What an authorizer still allows, such as publishing only. Only a caller that checks for that scope honors it.</summary>
    public GrantScope Scope { get; init; }

    /// <summary>Whether a ban in the tracker is the cause. An authorizer can use the same code for bans of its own.</summary>
    public bool IsTrackerBan { get; init; }

    /// <summary>For the server's log: what the application can add to allow the request. Null unless a default rule rejected it.</summary>
    public string? MissingRule { get; init; }

    /// <summary>The exceeded limit, for the fields of an HTTP response; null if the cause is not a limit.</summary>
    public LimitExceededException? Limit { get; init; }

    public int Status =>
        Code switch
        {
            PresenceErrorCode.InvalidRequest
            or PresenceErrorCode.InvalidMeta
            or PresenceErrorCode.InvalidPayload
            or PresenceErrorCode.LimitExceeded => StatusCodes.Status400BadRequest,
            PresenceErrorCode.Unauthenticated or PresenceErrorCode.TokenExpired => StatusCodes.Status401Unauthorized,
            PresenceErrorCode.Forbidden or PresenceErrorCode.Banned or PresenceErrorCode.ReservedName or PresenceErrorCode.Disconnected =>
                StatusCodes.Status403Forbidden,
            PresenceErrorCode.NotFound => StatusCodes.Status404NotFound,
            PresenceErrorCode.NotJoined or PresenceErrorCode.AlreadyJoined or PresenceErrorCode.Replaced or PresenceErrorCode.Superseded =>
                StatusCodes.Status409Conflict,
            PresenceErrorCode.TooLarge => StatusCodes.Status413PayloadTooLarge,
            PresenceErrorCode.RateLimited => StatusCodes.Status429TooManyRequests,
            PresenceErrorCode.SlowConsumer or PresenceErrorCode.Overloaded or PresenceErrorCode.Unavailable or PresenceErrorCode.Timeout =>
                StatusCodes.Status503ServiceUnavailable,
            _ => StatusCodes.Status500InternalServerError,
        };

    public static Refusal Invalid(string message) => new(PresenceErrorCode.InvalidRequest, message);

    /// <returns>Null for an unexpected exception: log it and report <see cref="Internal"/>.</returns>
    public static Refusal? Of(Exception failure) =>
        failure switch
        {
            PresenceException known => Of(known),
            ArgumentException => Invalid(failure.Message),
            _ => null,
        };

    public static Refusal Of(PresenceException failure) => new(failure.Code, failure.Message) { Limit = LimitOf(failure) };

    /// <summary>Whether a tracker call can be retried: its shard is restarting, or it has hit a temporary limit.</summary>
    public static bool IsTemporary(Exception failure) =>
        failure is ShardUnavailableException { IsForGood: false } or LimitExceededException { IsTemporary: true };

    /// <summary>Awaits a check. An authorizer can also reject by throwing.</summary>
    public static async ValueTask<Refusal?> CatchAsync(ValueTask<Refusal?> check)
    {
        try
        {
            return await check.ConfigureAwait(false);
        }
        catch (PresenceRefusedException rejected)
        {
            return Of(rejected);
        }
    }

    public PresenceRefusedException ToException() => new(Message, Code) { Limit = Limit };

    public void Throw() => throw ToException();

    public void ThrowUnless(GrantScope scope)
    {
        if (Scope != scope)
            Throw();
    }

    public HubException ToHubException() => CodedHubExceptions.Create(Code, Message);

    /// <summary>Creates the problem details, and sets the response headers that go with the status.</summary>
    /// <param name="status">Overrides <see cref="Status"/> where HTTP or a client's protocol calls for a more specific one.</param>
    public ProblemHttpResult ToProblem(HttpResponse response, int? status = null)
    {
        if (Status == StatusCodes.Status401Unauthorized)
            response.Headers.WWWAuthenticate = "Bearer";
        if (Code is PresenceErrorCode.RateLimited or PresenceErrorCode.Overloaded or PresenceErrorCode.Unavailable)
        {
            response.Headers.RetryAfter = RetryAfterSeconds;
        }

        EndKeepAliveIfFull(response);
        return TypedResults.Problem(Message, statusCode: status ?? Status, extensions: [new("code", Code.ToString())]);
    }

    /// <summary>An idle connection uses memory too, and would bring the retry back to this node.</summary>
    public void EndKeepAliveIfFull(HttpResponse response)
    {
        if (this == Full && HttpProtocol.IsHttp11(response.HttpContext.Request.Protocol))
            response.Headers.Connection = "close";
    }

    /// <summary>Writes the members <c>reason</c> and <c>code</c> into the current JSON object.</summary>
    public void WriteTo(Utf8JsonWriter json)
    {
        json.WriteString("reason", Message);
        json.WriteString("code", Code.ToString());
    }

    private static LimitExceededException? LimitOf(PresenceException failure) =>
        failure as LimitExceededException ?? (failure as PresenceRefusedException)?.Limit;
}
