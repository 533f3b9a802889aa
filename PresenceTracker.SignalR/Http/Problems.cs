using Microsoft.AspNetCore.Http.HttpResults;
using PresenceTracker.SignalR.Http.Input;

namespace PresenceTracker.SignalR.Http;

/// <summary>Turns the failures of HTTP requests into problem details.</summary>
internal static class Problems
{
    private static readonly Refusal NoApiKey = new(
        PresenceErrorCode.Unauthenticated,
        "This request requires the API key. Send the header \"Authorization: Bearer KEY\"."
    );

    public static ProblemHttpResult Unauthorized(HttpResponse response) => NoApiKey.ToProblem(response);

    /// <summary>Whether the cause is reported to the caller. Any other exception is a server error.</summary>
    public static bool IsReportable(Exception failure) =>
        failure is PresenceException or BadHttpRequestException or OperationCanceledException { InnerException: TrackerStoppedException }
        || RequestBody.IsBroken(failure)
        || BodyText.DescribeError(failure) is not null;

    /// <param name="failure">An exception for which <see cref="IsReportable"/> is true.</param>
    public static ProblemHttpResult From(Exception failure, HttpResponse response) =>
        failure switch
        {
            PresenceException known when Refusal.Of(known) is { Limit: { } limit } refusal => refusal
                .ToProblem(response)
                .With("limit", limit.Limit)
                .With("value", limit.Value)
                .With("allowed", limit.Allowed)
                .With("option", limit.Option),
            PresenceException refused => Refusal.Of(refused).ToProblem(response),
            OperationCanceledException { InnerException: TrackerStoppedException stopped } => From(stopped, response),
            _ when RequestBody.IsBroken(failure) => RequestBody.CloseAfterBroken(response.HttpContext, failure).ToProblem(response),
            BadHttpRequestException { StatusCode: StatusCodes.Status413PayloadTooLarge } => new Refusal(
                PresenceErrorCode.TooLarge,
                failure.Message
            ).ToProblem(response),
            BadHttpRequestException malformed => Refusal.Invalid(failure.Message).ToProblem(response, malformed.StatusCode),
            _ => Refusal.Invalid(BodyText.DescribeError(failure)!).ToProblem(response),
        };

    public static ProblemHttpResult With(this ProblemHttpResult problem, string name, object value)
    {
        problem.ProblemDetails.Extensions[name] = value;
        return problem;
    }
}
