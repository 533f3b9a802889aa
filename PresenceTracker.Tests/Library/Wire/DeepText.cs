using System.Collections;
using System.Reflection;

namespace PresenceTracker.Tests.Library.Wire;

/// <summary>Formats a message deeply as text for comparisons, because presences and arrays have only reference equality.</summary>
internal static class DeepText
{
    public static string Of(object? value) =>
        value switch
        {
            null => "null",
            string text => $"\"{text}\"",
            IConvertible or TimeSpan => value.ToString()!,
            IEnumerable items when IsDefault(items) => "default",
            IEnumerable items => $"[{string.Join(", ", items.Cast<object>().Select(Of))}]",
            PresenceTracker.Protocol.Presences.Meta meta => meta.ToString(),
            ReadOnlyMemory<byte> bytes => Convert.ToHexString(bytes.Span),
            _ => $"{value.GetType().Name}({string.Join(", ", Properties(value))})",
        };

    private static IEnumerable<string> Properties(object value) =>
        value
            .GetType()
            .GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Where(property => property.GetIndexParameters().Length == 0)
            .Select(property => $"{property.Name}={Of(property.GetValue(value))}");

    private static bool IsDefault(IEnumerable items) => items.GetType().GetProperty("IsDefault")?.GetValue(items) is true;
}
