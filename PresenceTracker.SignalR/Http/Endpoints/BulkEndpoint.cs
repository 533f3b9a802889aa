using Microsoft.AspNetCore.Http.HttpResults;
using PresenceTracker.SignalR.Http.Bulk;
using PresenceTracker.SignalR.Http.Input;

namespace PresenceTracker.SignalR.Http.Endpoints;

/// <summary>Lets a backend track many leased presences with one request.</summary>
internal static class BulkEndpoint
{
    public static async Task<Results<Ok<BulkOutcome>, ProblemHttpResult>> TrackAsync(
        string? lease,
        string? owner,
        string? invisible,
        ApiRequest request
    )
    {
        await request.WaitForBansAsync().ConfigureAwait(false);
        var leaseOwner = QueryParameters.ParseLease(lease, owner);
        var bulk = new BulkRequest(request, leaseOwner, QueryParameters.ParseFlag(invisible, "invisible"));
        RequestBody.Limit(request.Context, BulkText.Limit);
        var outcome = bulk.Outcome;
        try
        {
            await bulk.TrackAllAsync().ConfigureAwait(false);
        }
        catch (Exception failure) when (Problems.IsReportable(failure))
        {
            var problem = Problems.From(failure, request.Context.Response);
            if (outcome.Accepted == 0)
                return problem;

            // Earlier batches are not rolled back.
            problem.ProblemDetails.Detail += $" {outcome.Accepted} presences were accepted before the error.";
            return problem.With("taken", outcome.Accepted);
        }

        if (outcome is not { Accepted: 0, Errors: [var first, ..] })
            return TypedResults.Ok(outcome);

        var refusal = Refusal.Invalid($"No presence was accepted. Line {first.Line}: {first.Error}");
        return refusal.ToProblem(request.Context.Response).With("failed", outcome.Failed).With("errors", outcome.Errors);
    }
}
