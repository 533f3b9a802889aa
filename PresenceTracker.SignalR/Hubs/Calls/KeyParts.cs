using System.Collections.Immutable;
using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Hubs.Calls;

/// <summary>Collects the parts of a <c>WatchPresenceKeys</c> list, because a filter of <c>SubscribeKeys</c> expects all keys.</summary>
internal sealed class KeyParts
{
    private ImmutableList<string> _accepted = [];

    /// <returns>The keys of the call and, if it completes the list, those of the earlier parts.</returns>
    public List<string> KeysToCheck(HubInvocationContext call) =>
        call.HubMethodArguments switch
        {
            [IReadOnlyList<string> keys, int offset and > 0, int total] when keys.Count == total - offset => [.. _accepted, .. keys],
            [IReadOnlyList<string> keys, int, int] => [.. keys],
            _ => [],
        };

    /// <summary>Records a call that has succeeded, if it is a part of a list.</summary>
    public void Record(HubInvocationContext call)
    {
        if (
            call.HubMethodName == nameof(PresenceHub.WatchPresenceKeys)
            && call.HubMethodArguments is [IReadOnlyList<string> keys, int offset, int total]
        )
            _accepted = keys.Count == total - offset ? [] : (offset == 0 ? [] : _accepted).AddRange(keys);
    }
}
