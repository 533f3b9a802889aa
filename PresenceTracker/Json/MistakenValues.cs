using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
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

    private static bool HasTask<T>(T value) =>
        value is not null && TypesWithTask.GetOrAdd(value.GetType(), static type => IsOrHoldsTask(type, []));

    /// <param name="visited">Ends the search in a type that is a collection of itself, such as a tree's node.</param>
    private static bool IsOrHoldsTask(Type type, HashSet<Type> visited) =>
        typeof(Task).IsAssignableFrom(type)
        || Awaitables.Contains(DefinitionOf(type))
        || (visited.Add(type) && PartsOf(type).Any(part => IsOrHoldsTask(part, visited)));

    // Only where the compiler infers the type. A class that declares a task as its member does so on purpose.
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "If the interface was trimmed, only this check is skipped.")]
    private static IEnumerable<Type> PartsOf(Type type)
    {
        if (type.IsArray)
            return [type.GetElementType()!];
        if (DefinitionOf(type) == typeof(KeyValuePair<,>))
            return [type.GenericTypeArguments[1]];
        if (!type.IsGenericType || type.Name.Contains("AnonymousType", StringComparison.Ordinal))
            return type.GenericTypeArguments;

        // A collection's own type arguments can include others than its element's, as for the Keys of a dictionary.
        return type.GetInterfaces()
            .Append(type)
            .Where(candidate => DefinitionOf(candidate) == typeof(IEnumerable<>))
            .Select(sequence => sequence.GenericTypeArguments[0]);
    }

    private static Type DefinitionOf(Type type) => type.IsGenericType ? type.GetGenericTypeDefinition() : type;
}
