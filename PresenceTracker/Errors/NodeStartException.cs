namespace PresenceTracker.Errors;

/// <summary>Thrown when the node cannot listen on its address, for example because the port is in use. Nothing was started.</summary>
public sealed class NodeStartException(string value, string option, string fault, Exception inner)
    : PresenceException($"Failed to listen on {value} (options: {option}): {fault}", inner)
{
    /// <summary>The listen address, as <c>host:port</c>.</summary>
    public string Value { get; } = value;

    /// <summary>
    /// The names of the options that set the listen address: properties of <see cref="PresenceTrackerOptions"/>, or the HOCON keys that
    /// override them.
    /// </summary>
    public string Option { get; } = option;

    /// <summary>The reason why the node could not listen on its address.</summary>
    public string Fault { get; } = fault;

    /// <summary>
    /// Returns the exception type and message. The stack trace is omitted, because the cause is the configuration or the environment,
    /// such as a port in use.
    /// </summary>
    public override string ToString() => $"{GetType()}: {Message}";
}
