using System.Collections;
using System.Globalization;
using System.Reflection;

namespace PresenceTracker.Tests.Contract;

/// <summary>The approved byte budgets are those of a heap of at least 1.5 GiB.</summary>
public sealed class DefaultsContractTests
{
    [Fact]
    public void The_defaults_of_the_public_options_match_the_approved_file()
    {
        var lines =
            from options in PublicTypes
                .All.Where(type => !type.IsAbstract && type.Name.EndsWith("Options", StringComparison.Ordinal))
                .Append(typeof(HubRoomOptions<object>))
                .Append(typeof(HubRoomOptions<object, object>))
                .Select(type => Activator.CreateInstance(type)!)
                .Append(PresenceSettings.From(Config.Empty))
            from property in options.GetType().GetProperties(BindingFlags.Public | BindingFlags.Instance)
            select $"{PublicTypes.NameOf(options.GetType())}.{property.Name} = {Format(property.GetValue(options))}\n";

        Approved.Verify("defaults", string.Concat(lines.Order(StringComparer.Ordinal)));
    }

    private static string? Format(object? value) =>
        value switch
        {
            null => "null",
            string text => Guid.TryParse(text, out _) ? "a GUID" : $"\"{text}\"",
            Delegate => "a function",
            IEnumerable items => $"[{string.Join(", ", items.Cast<object>().Select(Format))}]",
            _ => Convert.ToString(value, CultureInfo.InvariantCulture),
        };
}
