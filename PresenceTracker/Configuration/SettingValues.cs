using System.Collections;

namespace PresenceTracker.Configuration;

/// <summary>The values of several sources, merged by key.</summary>
internal sealed class SettingValues : IEnumerable<SettingValue>
{
    private readonly Dictionary<string, SettingValue> _values = new(StringComparer.Ordinal);

    public SettingValue? this[string key] => _values.GetValueOrDefault(key);

    /// <summary>
    /// Adds a source that overrides the earlier ones. A list replaces the whole list. An empty value overrides nothing, because scripts
    /// leave variables empty, unless it is a <see cref="EmptySecret">secret</see>.
    /// </summary>
    public SettingValues Override(IEnumerable<SettingValue> source)
    {
        foreach (var value in source.Where(value => !value.IsBlank || EmptySecret.Matches(value) || !_values.ContainsKey(value.Key)))
        {
            _values[value.Key] = value;
        }

        return this;
    }

    public IEnumerator<SettingValue> GetEnumerator() => _values.Values.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
