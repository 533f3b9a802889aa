using System.Text.Json;
using Microsoft.AspNetCore.Components;

namespace PresenceTracker.Blazor.Client;

/// <summary>The list of users that a component shows if the application supplies no template.</summary>
internal static class DefaultList
{
    public const int KeysMax = 100;

    public static Item[] ByKey(IEnumerable<string> keys) => [.. keys.Take(KeysMax).Select(key => new Item(key, key))];

    /// <summary>The first users, sorted by the field <c>name</c> of their metas. A user without one is shown by key.</summary>
    public static Item[] ByName(IEnumerable<(string Key, IEnumerable<JsonElement> Metas)> users) =>
        [
            .. users
                .Take(KeysMax)
                .Select(user => new Item(user.Key, user.Metas.Select(NameIn).FirstOrDefault(name => name != "", user.Key)))
                .OrderBy(item => item.Text, StringComparer.InvariantCultureIgnoreCase),
        ];

    /// <param name="count">The number of keys in the topic.</param>
    public static RenderFragment Of(Item[] items, int count) =>
        builder =>
        {
            builder.OpenElement(0, "ul");
            builder.AddAttribute(1, "class", "presence-list");
            foreach (var (key, text) in items)
            {
                builder.OpenElement(2, "li");
                builder.SetKey(key);
                builder.AddContent(3, text);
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

    private static string NameIn(JsonElement meta) =>
        meta.TryGetProperty("name", out var name) && name.ValueKind == JsonValueKind.String ? name.GetString()!.Trim() : "";

    public readonly record struct Item(string Key, string Text);
}
