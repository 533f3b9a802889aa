using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Routing;

namespace PresenceTracker.SignalR.Http;

/// <summary>Lets a backend track many leased presences with one request.</summary>
internal static class BulkEndpoint
{
    public static void MapBulk(this IEndpointRouteBuilder writes) =>
        writes
            .MapPost("presences", TrackAsync)
            .WithName("TrackPresences")
            .WithSummary(
                "Tracks or renews many presences. The body has objects with topic, key and meta, one per line or in an array. "
                    + "Invalid objects are skipped and reported."
            )
            .Accepts<PresenceLine>("application/x-ndjson", RequestBody.AnyContentType)
            .ProducesProblem(StatusCodes.Status413PayloadTooLarge);

    private static async Task<Results<Ok<BulkOutcome>, ProblemHttpResult>> TrackAsync(
        string? lease,
        string? owner,
        string? invisible,
        Tracker tracker,
        AccessPolicy policy,
        HttpAccess access,
        HttpContext context
    )
    {
        await access.WaitForBansAsync(context).ConfigureAwait(false);
        var leaseOwner = LeaseOwner.Parse(lease, owner);
        var request = new BulkRequest(tracker, policy, context, leaseOwner, QueryParameters.IsSet(invisible, "invisible"));
        RequestBody.Limit(context, JsonItems.Limit);
        var outcome = request.Outcome;
        try
        {
            await request.TrackAllAsync().ConfigureAwait(false);
        }
        catch (Exception failure) when (Problems.IsReportable(failure))
        {
            var problem = Problems.From(failure, context.Response);
            if (outcome.Accepted == 0)
                return problem;

            // Earlier batches are not rolled back.
            problem.ProblemDetails.Detail += $" {outcome.Accepted} presences were accepted before the error.";
            return problem.With("taken", outcome.Accepted);
        }

        if (outcome is not { Accepted: 0, Errors: [var first, ..] })
            return TypedResults.Ok(outcome);

        var refusal = Refusal.Invalid($"No presence was accepted. Line {first.Line}: {first.Error}");
        return refusal.ToProblem(context.Response).With("failed", outcome.Failed).With("errors", outcome.Errors);
    }
}
