using System.Text.Json.Nodes;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Blazor.Client;

/// <summary>The outcomes of a message form's latest lines, by ID. They also keep a repeated line from being sent twice.</summary>
internal sealed class LineReceipts
{
    // More than the unconfirmed lines that message-form.js keeps.
    private const int CountMax = 64;
    private const int IdLengthMax = 16;

    // In order of arrival. A value is null during the send, true after it, or the state and reason of a failure.
    private readonly JsonObject _outcomes = [];

    /// <summary>The outcomes, for the browser.</summary>
    public string Json { get; private set; } = "{}";

    /// <returns>False if the line has been received before, or if too many are being sent. The browser then keeps it.</returns>
    public bool TryBegin(string id)
    {
        if (id.Length > IdLengthMax || _outcomes.ContainsKey(id))
            return false;

        if (_outcomes.Count == CountMax && _outcomes.FirstOrDefault(line => line.Value is not null).Key is { } oldest)
            _outcomes.Remove(oldest);
        return _outcomes.Count < CountMax && _outcomes.TryAdd(id, null);
    }

    public void Complete(string id, HubException? error)
    {
        // These errors can occur after the message was saved or delivered.
        var isUncertain =
            error?.GetErrorCode() is PresenceErrorCodes.Unavailable or PresenceErrorCodes.Timeout or PresenceErrorCodes.InternalError;
        var state = isUncertain ? "unconfirmed" : "rejected";
        _outcomes[id] = error is null ? JsonValue.Create(true) : new JsonObject { ["state"] = state, ["reason"] = error.Message };
        Json = _outcomes.ToJsonString();
    }
}
