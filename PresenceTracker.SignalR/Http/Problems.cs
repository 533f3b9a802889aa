using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.Extensions.DependencyInjection;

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
    public static bool IsOfCaller(Exception fault) =>
        fault is PresenceException or BadHttpRequestException || RequestBody.IsBroken(fault) || BodyText.FaultOf(fault) is not null;

    /// <param name="fault">An exception for which <see cref="IsOfCaller"/> is true.</param>
    public static ProblemHttpResult From(Exception fault, HttpResponse response) =>
        fault switch
        {
            LimitExceededException limit => Refusal
                .Of(limit)
                .ToProblem(response)
                .With("limit", limit.Limit)
                .With("value", limit.Value)
                .With("allowed", limit.Allowed)
                .With("option", limit.Option),
            PresenceException refused => Refusal.Of(refused).ToProblem(response),
            _ when RequestBody.IsBroken(fault) => RequestBody.CloseAfterBroken(response.HttpContext, fault).ToProblem(response),
            BadHttpRequestException { StatusCode: StatusCodes.Status413PayloadTooLarge } => new Refusal(
                PresenceErrorCode.TooLarge,
                fault.Message
            ).ToProblem(response),
            BadHttpRequestException malformed => Refusal.Invalid(fault.Message).ToProblem(response, malformed.StatusCode),
            _ => Refusal.Invalid(BodyText.FaultOf(fault)!).ToProblem(response),
        };

    /// <summary>Adds an extension member.</summary>
    public static ProblemHttpResult With(this ProblemHttpResult problem, string name, object value)
    {
        problem.ProblemDetails.Extensions[name] = value;
        return problem;
    }
}

/// <summary>Converts expected failures to problem details. Any other exception propagates as a server error.</summary>
internal sealed class ProblemsFilter(IServiceProvider services) : IEndpointFilter
{
    public async ValueTask<object?> InvokeAsync(EndpointFilterInvocationContext context, EndpointFilterDelegate next)
    {
        try
        {
            return await next(context);
        }
        catch (Exception fault) when (Problems.IsOfCaller(fault))
        {
            if (fault is PresenceException known)
                services.GetRequiredService<SessionRegistry>().Metrics.Refused(known.Code);
            return Problems.From(fault, context.HttpContext.Response);
        }
    }
}
