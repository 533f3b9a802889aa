using System.Text.Json;

namespace PresenceTracker;

/// <summary>An application's type has no faithful JSON form. That is a bug in the type, and never the fault of the JSON.</summary>
internal sealed class ContractException(string message) : JsonException(message);
