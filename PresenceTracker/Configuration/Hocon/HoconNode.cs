namespace PresenceTracker.Configuration.Hocon;

/// <summary>A value in the syntax tree of a HOCON text.</summary>
internal closed record HoconNode;

internal sealed record TextNode(string Text) : HoconNode;

internal sealed record ListNode(List<HoconNode> Items) : HoconNode;

/// <summary>A concatenation: several values on one line that form one text, list or section.</summary>
/// <param name="Source">Its file and line.</param>
internal sealed record ConcatenationNode(List<HoconNode> Parts, string Source) : HoconNode;

/// <summary>A substitution: <c>${NAME}</c>, or <c>${?NAME}</c> if it is optional.</summary>
/// <param name="Section">The section into which its file was included, where the name is looked up first. Empty for the root.</param>
/// <param name="Source">Its file and line.</param>
internal sealed record SubstitutionNode(string Name, bool IsOptional, string Section, string Source) : HoconNode;

internal sealed record SectionNode : HoconNode
{
    /// <summary>The fields in source order.</summary>
    public OrderedDictionary<string, HoconField> Fields { get; } = [];

    public HoconField Field(string name, string source)
    {
        if (!Fields.TryGetValue(name, out var field))
        {
            Fields.Add(name, field = new HoconField());
        }

        field.Source = source;
        return field;
    }
}

/// <summary>All values assigned to one key. A later section is merged with an earlier one; any other value replaces it.</summary>
internal sealed class HoconField
{
    public List<HoconNode> Values { get; } = [];

    /// <summary>The file and line of the last assignment.</summary>
    public string Source { get; set; } = "";

    /// <summary>Returns the last value if it is a section, and otherwise assigns a new section.</summary>
    public SectionNode OpenSection()
    {
        if (Values is not [.., SectionNode])
            Values.Add(new SectionNode());
        return (SectionNode)Values[^1];
    }
}
