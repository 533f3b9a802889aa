using System.Collections.Immutable;
using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Hubs.Calls;

/// <summary>
/// An application's hub filters may guard only the basic hub methods. So a view or a friends list is first shown to them as the equivalent
/// basic calls, such as <c>Watch</c>, which never run. This class asks the authorizer whether each of those would have succeeded, because a
/// filter can act on success, for example by adding the connection to a group.
/// </summary>
/// <param name="calls">The basic calls, before any filter has changed them.</param>
internal sealed class BasicCallCheck(ConnectionCalls connection, HubCall[] calls)
{
    private readonly ClientSession _session = connection.Client.Session;
    private readonly HashSet<string> _topics = [.. calls.Select(call => PresenceMethods.TopicOf(call.Arguments)).OfType<string>()];
    private Task<ImmutableDictionary<string, Refusal>>? _unlistable;
    private bool _isCounted;

    /// <returns>Null if the authorizer allows the call.</returns>
    /// <exception cref="PresenceException">The call is invalid or exceeds a limit, or the authorizer has timed out.</exception>
    public async Task<Refusal?> RefusalOfAsync(HubInvocationContext basic)
    {
        if (!_isCounted)
        {
            connection.CheckLimits.TakeCall();
            connection.CheckLimits.TakeCountedTopics(_topics.Count);
            _isCounted = true;
        }

        if (basic.HubMethodArguments is [IReadOnlyList<string> keys])
            return await CheckKeysAsync(keys).ConfigureAwait(false);

        // Filters see the basic calls one at a time, so all topics are checked on the first, to overlap slow queries.
        var topic = PresenceMethods.TopicOf(basic.HubMethodArguments) ?? "";
        var unlistable = _topics.Contains(topic) ? _unlistable ??= CheckTopicsAsync([.. _topics]) : CheckTopicsAsync([topic]);
        return (await unlistable.ConfigureAwait(false)).GetValueOrDefault(topic);
    }

    /// <summary>After the real method has run: if it allowed only some keys, the basic call for those, to show to the filters.</summary>
    public HubCall? FindAllowedPart()
    {
        if (calls is not [{ Arguments: [List<string> keys] } whole] || _session.Driver.GrantOf(new(SlotKind.Friends)) is not { } grant)
            return null;

        var allowed = keys.FindAll(key => !grant.Answer.Omitted.ContainsKey(key));
        return allowed.Count > 0 && allowed.Count < keys.Count ? new(whole.Method, allowed) : null;
    }

    private Task<ImmutableDictionary<string, Refusal>> CheckTopicsAsync(string[] topics)
    {
        Array.ForEach(topics, _session.Tracker.Settings.CheckTopic);
        return AskAsync(topics[0], token => _session.Policy.FindUnlistableAsync(_session.Requester, topics, token));
    }

    private async Task<Refusal?> CheckKeysAsync(IReadOnlyList<string> keys)
    {
        SessionLimits.CheckCount("keys of a connection", keys.Count, _session.Registry.Options.KeysMax, nameof(PresenceHubOptions.KeysMax));
        foreach (var key in keys)
            _session.Tracker.Settings.CheckKey(key ?? "");
        return keys.Count == 0
            ? null
            : await AskAsync("", token => Refusal.CatchAsync(_session.Policy.CheckKeysAsync(_session.Requester, keys, token)).AsTask())
                .ConfigureAwait(false);
    }

    // Runs the check as a request of the session, which repeats it if a ban or a new token outdates its answer.
    private async Task<T> AskAsync<T>(string subject, Func<CancellationToken, Task<T>> check)
    {
        var request = new RequestCall(Topic: null, async (_, token) =>
            await _session.Authorizer.SearchAsync(check, token).ConfigureAwait(false)
        );
        return (T)(await _session.CallAsync(new(SlotKind.Requests, subject), request).ConfigureAwait(false))!;
    }
}
