using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace PresenceTracker.Configuration.Hocon;

/// <summary>
/// Builds a configuration from the syntax tree. Replaces each <c>${NAME}</c> with the setting or environment variable of that name.
/// </summary>
/// <param name="sources">Receives the file and line of each key.</param>
internal sealed class HoconResolver(SectionNode root, Dictionary<string, string> sources, List<ConfigurationFault> faults)
{
    // Nested substitutions can expand exponentially, as in the "billion laughs" attack.
    private const int ValuesMax = 200_000;

    private const int DepthMax = 128;
    private const string Token = "presence.token";

    private readonly HashSet<SubstitutionNode> _inProgress = new(ReferenceEqualityComparer.Instance);
    private int _values;
    private int _depth;
    private bool _isAborted;

    /// <summary>The top-level keys that substitutions refer to.</summary>
    public HashSet<string> ReferencedRoots { get; } = new(StringComparer.Ordinal);

    public Config Resolve() => new(new HoconRoot(ValueOf([root], "", before: null)!));

    /// <param name="assignments">The values assigned to the key, in source order.</param>
    /// <param name="before">The key's value from an earlier section, if any.</param>
    /// <returns>Null if nothing is set.</returns>
    private HoconValue? ValueOf(IEnumerable<HoconNode> assignments, string path, HoconValue? before)
    {
        // This happens, for example, if a section contains a substitution of itself.
        if (_depth == DepthMax)
            Abort(path);
        if (_isAborted)
            return before;

        _depth++;
        var value = before;
        foreach (var node in assignments.SelectMany(Expand))
        {
            if (_values++ == ValuesMax)
                Abort(path);
            value = node switch
            {
                SectionNode section => Merge(value, section, path),
                ListNode list => ConfigBuilder.ListOf(list.Items.Select(item => ValueOf([item], path, before: null)).OfType<HoconValue>()),
                _ => ConfigBuilder.Literal(((TextNode)node).Text),
            };
        }

        _depth--;
        return value;
    }

    private HoconValue Merge(HoconValue? before, SectionNode section, string path)
    {
        var merged = before is not null && before.IsObject() ? before : ConfigBuilder.ValueOf(new HoconObject());
        var items = merged.GetObject().Items;
        foreach (var (name, field) in section.Fields)
        {
            var key = path.Length == 0 ? name : $"{path}.{name}";
            if (ValueOf(field.Values, key, items.GetValueOrDefault(name)) is { } value)
            {
                if (key == Token && field.Values[^1] is SubstitutionNode from && value.GetString() is "")
                {
                    faults.Add(EmptySecret.Fault(key, $"${{{from.Name}}}, which is empty") with { Source = from.Source });
                }

                items[name] = value;
                sources[key] = field.Source;
            }
        }

        return merged;
    }

    /// <summary>Resolves substitutions and concatenations, so that only sections, lists and text remain.</summary>
    private IEnumerable<HoconNode> Expand(HoconNode node)
    {
        if (node is SubstitutionNode substitution)
            return Expand(substitution);
        if (node is not ConcatenationNode joined)
            return [node];

        var parts = joined.Parts.SelectMany(Expand).ToList();
        var text = string.Concat(parts.OfType<TextNode>().Select(part => part.Text));
        if (text.Length > HoconDocument.LengthMax)
            Abort(HoconDocument.Key);

        // White space between the parts does not count as text.
        var kinds =
            parts.Where(part => part is not TextNode).Select(part => part.GetType()).Distinct().Count()
            + (string.IsNullOrWhiteSpace(text) ? 0 : 1);
        if (kinds > 1)
        {
            const string allowed = "text, a list or a section, but not a mix of them";
            var fault = new ConfigurationFault(HoconDocument.Key, SettingsReader.Hidden, allowed) { Source = joined.Source };
            if (!faults.Contains(fault))
                faults.Add(fault);
        }

        return parts.Exists(part => part is SectionNode) ? parts.Where(part => part is SectionNode)
            : parts.Exists(part => part is ListNode) ? [new ListNode([.. parts.OfType<ListNode>().SelectMany(list => list.Items)])]
            : [new TextNode(text)];
    }

    private List<HoconNode> Expand(SubstitutionNode substitution)
    {
        if (_values++ == ValuesMax)
            Abort(HoconDocument.Key);
        if (_isAborted)
            return [];
        ReferencedRoots.Add(substitution.Name.Split('.')[0]);
        if (!_inProgress.Add(substitution))
        {
            ReportError(substitution, ", which refers to itself", "a name that resolves to a value");
            return [];
        }

        var found = FindInSection(substitution);
        if (found.Count == 0)
            found = [.. Find([root], substitution.Name.Split('.')).SelectMany(Expand)];
        _inProgress.Remove(substitution);
        if (found.Count > 0)
        {
            return found;
        }

        if (Environment.GetEnvironmentVariable(substitution.Name) is { } variable)
        {
            return [new TextNode(variable)];
        }

        if (!substitution.IsOptional)
        {
            var allowed =
                $"the name of a setting in this file or of an environment variable, or ${{?{substitution.Name}}} if it is optional";
            ReportError(substitution, "", allowed);
        }

        return [];
    }

    /// <summary>
    /// Looks up a substitution relative to the section that includes its file. Returns nothing if that fails, as for a self-reference.
    /// </summary>
    private List<HoconNode> FindInSection(SubstitutionNode substitution)
    {
        if (substitution.Section.Length == 0)
            return [];

        var before = faults.Count;
        List<HoconNode> found = [.. Find([root], $"{substitution.Section}.{substitution.Name}".Split('.')).SelectMany(Expand)];
        if (faults.Count == before || _isAborted)
            return found;

        // Discard these errors. A real one is reported when the setting that contains it is resolved.
        faults.RemoveRange(before, faults.Count - before);
        return [];
    }

    private List<HoconNode> Find(List<HoconNode> assignments, ReadOnlySpan<string> names)
    {
        foreach (var name in names)
        {
            List<HoconNode> below = [];
            foreach (var node in assignments.SelectMany(Expand).ToList())
            {
                if (node is not SectionNode section)
                    below.Clear();
                else if (section.Fields.TryGetValue(name, out var field))
                    below.AddRange(field.Values);
            }

            assignments = below;
        }

        return assignments;
    }

    private void ReportError(SubstitutionNode substitution, string what, string allowed) =>
        faults.Add(HoconDocument.Key, $"${{{substitution.Name}}}{what}", allowed, substitution.Source);

    private void Abort(string path)
    {
        if (!_isAborted)
        {
            faults.Add(path, "(too large)", $"at most {DepthMax} nested sections and {ValuesMax} values");
        }
        _isAborted = true;
    }
}
