using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace PresenceTracker.Configuration;

/// <summary>Builds an Akka.NET <see cref="Config"/> from keys and values, so that no value has to be quoted and parsed.</summary>
internal sealed class ConfigBuilder
{
    private readonly HoconValue _root = ValueOf(new HoconObject());

    /// <summary>Puts the values under <c>presence</c>. A later value replaces an earlier one with the same key.</summary>
    public static Config From(IEnumerable<SettingValue> values)
    {
        var config = new ConfigBuilder();
        foreach (var (key, _, text, items) in values)
        {
            config.Set($"presence.{key}", text is null ? ListOf(items.Select(Literal)) : Literal(text));
        }

        return config.Build();
    }

    public static HoconValue ValueOf(IHoconElement element)
    {
        var value = new HoconValue();
        value.AppendValue(element);
        return value;
    }

    public ConfigBuilder Set(string path, string text) => Set(path, Literal(text));

    /// <summary>Replaces any earlier value at <paramref name="path"/>, whose parts are separated by dots.</summary>
    public ConfigBuilder Set(string path, HoconValue value)
    {
        var names = path.Split('.');
        var section = _root.GetObject().Items;
        foreach (var name in names[..^1])
        {
            section.TryAdd(name, ValueOf(new HoconObject()));
            section = section[name].GetObject().Items;
        }

        section[names[^1]] = value;
        return this;
    }

    public Config Build() => new(new HoconRoot(_root));

    public static HoconValue ListOf(IEnumerable<HoconValue> items)
    {
        var array = new HoconArray();
        array.AddRange(items);
        return ValueOf(array);
    }

    public static HoconValue Literal(string? text) => ValueOf(new HoconLiteral { Value = text ?? "null" });
}
