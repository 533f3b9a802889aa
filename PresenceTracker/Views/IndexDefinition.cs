using System.Text;
using System.Text.Json;
using PresenceTracker.Views.Search;

namespace PresenceTracker.Views;

/// <summary>The fields of the meta (a presence's JSON) by which a topic's keys are sorted and grouped. The default sorts by key.</summary>
internal readonly record struct IndexDefinition(string? SortBy, string? GroupBy, Collation Collation)
{
    public const int GroupLengthMax = 128;

    public bool ReadsMetas => SortBy is not null || GroupBy is not null;

    public IndexRow RowOf(Presence presence)
    {
        if (!ReadsMetas)
            return new(presence.Key, Value: default, Group: null);

        var json = Read(presence);
        return new(
            presence.Key,
            SortBy is null ? default : SortValue.Of(Find(json, SortBy), Collation),
            GroupBy is null ? null : GroupOf(Find(json, GroupBy))
        );
    }

    /// <returns>The sort field; null if it is not text.</returns>
    public string? TextOf(Presence presence) =>
        Find(Read(presence), SortBy!) is { TokenType: JsonTokenType.String } value ? value.GetString() : null;

    private static Utf8JsonReader Read(Presence presence)
    {
        var json = new Utf8JsonReader(presence.MetaUtf8.Span);
        json.Read();
        return json;
    }

    private static string? GroupOf(Utf8JsonReader value)
    {
        var name = value.TokenType switch
        {
            JsonTokenType.String => value.GetString(),
            JsonTokenType.Number or JsonTokenType.True or JsonTokenType.False => Encoding.UTF8.GetString(value.ValueSpan),
            _ => null,
        };

        // Groups become member names in every viewer's frames, and JavaScript's MessagePack decoder rejects __proto__.
        return name is { Length: > 0 and <= GroupLengthMax } and not "__proto__" ? name : null;
    }

    /// <returns>A reader at the field's value, or one without a token if the field is missing.</returns>
    private static Utf8JsonReader Find(Utf8JsonReader parent, string path)
    {
        if (parent.TokenType != JsonTokenType.StartObject)
            return default;

        var member = parent;
        if (TryMoveTo(ref member, path, ignoresCase: false))
            return member;

        // The C# property Name is serialized as "name".
        member = parent;
        if (TryMoveTo(ref member, path, ignoresCase: true))
            return member;

        return path.IndexOf('.') is > 0 and var dot ? Find(Find(parent, path[..dot]), path[(dot + 1)..]) : default;
    }

    private static bool TryMoveTo(ref Utf8JsonReader json, string name, bool ignoresCase)
    {
        while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
        {
            if (ignoresCase ? name.Equals(json.GetString(), StringComparison.OrdinalIgnoreCase) : json.ValueTextEquals(name))
                return json.Read();
            json.Skip();
        }

        return false;
    }
}
