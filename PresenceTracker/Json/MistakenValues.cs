using System.Collections;
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace PresenceTracker;

/// <summary>
/// Finds tasks and tokens that were passed as a meta or a payload, which can have any type. The serializer would block on a task, and
/// then publish its state. The client for .NET compiles this file too.
/// </summary>
internal static class MistakenValues
{
    private const string TaskFault = "it is or contains a task. Add await, and pass the task's result";

    private const string TokenFault =
        "it is a CancellationToken. If the method accepts a token, pass it by name, as in cancellationToken: token";

    private static readonly Type[] Awaitables =
    [
        typeof(ValueTask),
        typeof(ValueTask<>),
        typeof(ConfiguredTaskAwaitable),
        typeof(ConfiguredTaskAwaitable<>),
        typeof(ConfiguredValueTaskAwaitable),
        typeof(ConfiguredValueTaskAwaitable<>),
    ];

    private static readonly ConcurrentDictionary<Type, bool> TypesWithTask = new();

    /// <returns>What is wrong and how to correct it, without a final period. Null for any other value.</returns>
    public static string? FaultOf<T>(T value) =>
        value switch
        {
            CancellationToken => TokenFault,
            Dictionary<string, object?> members when members.Values.Any(HasTask) => TaskFault,
            _ => HasTask(value) ? TaskFault : null,
        };

    private static bool HasTask<T>(T value) => value is not null && TypesWithTask.GetOrAdd(value.GetType(), IsOrHoldsTask);

    // Only where the compiler infers the type. A class that declares a task as its member does so on purpose.
    private static bool IsOrHoldsTask(Type type)
    {
        if (typeof(Task).IsAssignableFrom(type) || Awaitables.Contains(type.IsGenericType ? type.GetGenericTypeDefinition() : type))
            return true;
        if (type.IsArray)
            return IsOrHoldsTask(type.GetElementType()!);

        // The last type argument of a collection is that of its values. An earlier one can be the source of a Select.
        var arguments = type.GenericTypeArguments;
        return typeof(IEnumerable).IsAssignableFrom(type)
            ? arguments.Length > 0 && IsOrHoldsTask(arguments[^1])
            : type.Name.Contains("AnonymousType", StringComparison.Ordinal) && arguments.Any(IsOrHoldsTask);
    }
}
