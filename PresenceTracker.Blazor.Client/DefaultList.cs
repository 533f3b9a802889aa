using Microsoft.AspNetCore.Components;

namespace PresenceTracker.Blazor.Client;

/// <summary>The list of keys that a component shows if the application supplies no template.</summary>
internal static class DefaultList
{
    public const int KeysMax = 100;

    /// <param name="count">The number of keys in the topic.</param>
    public static RenderFragment Of(IEnumerable<string> keys, int count) =>
        builder =>
        {
            builder.OpenElement(0, "ul");
            builder.AddAttribute(1, "class", "presence-list");
            foreach (var key in keys.Take(KeysMax))
            {
                builder.OpenElement(2, "li");
                builder.SetKey(key);
                builder.AddContent(3, key);
                builder.CloseElement();
            }

            if (count > KeysMax)
            {
                builder.OpenElement(4, "li");
                builder.AddContent(5, $"and {count - KeysMax} more");
                builder.CloseElement();
            }

            builder.CloseElement();
        };
}
