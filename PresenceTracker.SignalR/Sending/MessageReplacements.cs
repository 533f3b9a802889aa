namespace PresenceTracker.SignalR.Sending;

/// <summary>
/// Finds the messages in a backlog that later ones replace. The later message takes the place of the earlier one, because at the end of the
/// queue it would be replaced again before it is sent. It never overtakes an ordinary message of the same topic and sender.
/// </summary>
internal static class MessageReplacements
{
    /// <returns>The pairs in queue order. An outdated entry appears once for each message that replaces it.</returns>
    public static IEnumerable<(OutboxEntry Outdated, OutboxEntry Later)> In(IEnumerable<OutboxEntry> backlog)
    {
        Dictionary<(OutboxSource Topic, string? Sender), Dictionary<string, OutboxEntry>> waiting = [];
        foreach (var entry in backlog)
        {
            // The memory for a copy is reserved for the size of one particular message.
            if (entry is not { Payload: SharedMessage { Message: var message } shared, Copy: null })
                continue;

            var origin = (entry.Source, message.Sender);
            if (!shared.IsReplaceable)
                waiting.Remove(origin);
            else if (!waiting.TryGetValue(origin, out var byName))
                waiting[origin] = new(StringComparer.Ordinal) { [message.Name] = entry };
            else if (!byName.TryAdd(message.Name, entry))
                yield return (byName[message.Name], entry);
        }
    }
}
