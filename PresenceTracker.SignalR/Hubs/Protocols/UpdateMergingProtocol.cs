using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;

namespace PresenceTracker.SignalR.Hubs.Protocols;

/// <summary>
/// Under overload, runs only the last of one connection's consecutive <see cref="PresenceHub.Update"/> calls for a topic, if they have
/// arrived together. All of them get its result. That saves their dispatch, which is most of the cost of a shed update. See decision 34.
/// </summary>
internal sealed class UpdateMergingProtocol(IHubProtocol inner) : HubProtocolDecorator(inner)
{
    private volatile MergedCall? _merged;

    /// <summary>Set it only if the application cannot observe the skipped calls. Until then, nothing is merged.</summary>
    public SessionRegistry? Sessions { get; set; }

    public override bool TryParseMessage(
        ref ReadOnlySequence<byte> input,
        IInvocationBinder binder,
        [NotNullWhen(true)] out HubMessage? message
    )
    {
        if (!Inner.TryParseMessage(ref input, binder, out message))
            return false;

        if (!input.IsEmpty && _merged is null && Sessions?.Shedding.Interval > TimeSpan.Zero && AsUpdate(message) is { } first)
            message = Merge(first, ref input, binder);
        return true;
    }

    public override void WriteMessage(HubMessage message, IBufferWriter<byte> output)
    {
        if (_merged is { } merged && message is CompletionMessage last && last.InvocationId == merged.Id)
        {
            _merged = null;
            foreach (var id in merged.SkippedIds)
                Inner.WriteMessage(new CompletionMessage(id, last.Error, last.Result, last.HasResult), output);
        }

        Inner.WriteMessage(message, output);
    }

    private static InvocationMessage? AsUpdate(HubMessage? message) =>
        message is InvocationMessage { Target: nameof(PresenceHub.Update), Arguments: [string, _], StreamIds: null or [] } call
            ? call
            : null;

    // A call without an ID gets no result, so it cannot answer for one that has an ID.
    private static bool Replaces(InvocationMessage next, InvocationMessage call) =>
        Equals(next.Arguments[0], call.Arguments[0])
        && (string.IsNullOrEmpty(call.InvocationId) || !string.IsNullOrEmpty(next.InvocationId));

    // SignalR passes at most MaximumReceiveMessageSize at once, which bounds the list.
    private InvocationMessage Merge(InvocationMessage call, ref ReadOnlySequence<byte> input, IInvocationBinder binder)
    {
        List<string> skippedIds = [];
        for (var rest = input; !rest.IsEmpty && AsUpdate(Peek(ref rest, binder)) is { } next && Replaces(next, call); input = rest)
        {
            if (!string.IsNullOrEmpty(call.InvocationId))
                skippedIds.Add(call.InvocationId);
            Sessions!.CountUpdate();
            call = next;
        }

        if (skippedIds.Count > 0)
            _merged = new(call.InvocationId!, skippedIds);
        return call;
    }

    private HubMessage? Peek(ref ReadOnlySequence<byte> input, IInvocationBinder binder)
    {
        try
        {
            return Inner.TryParseMessage(ref input, binder, out var message) ? message : null;
        }
        catch (InvalidDataException)
        {
            // SignalR gets this error when it reaches the message, after the calls before it.
            return null;
        }
    }

    private sealed record MergedCall(string Id, List<string> SkippedIds);
}
