using Microsoft.Extensions.Configuration;

namespace PresenceTracker.Configuration;

/// <summary>Reads the options of a node from a section of an application's configuration.</summary>
internal static class NodeSection
{
    public const string Host = "node-host";
    public const string PublicHost = "node-public-host";
    public const string Port = "node-port";
    public const string PublicPort = "node-public-port";
    public const string InMemory = "in-memory";
    public const string Hocon = "hocon";
    public const string HoconFile = "hocon-file";
    public const string Token = "token";

    private const string Ports = "a port from 0 to 65535";

    private static readonly string[] PropertyKeys = [Host, PublicHost, Port, PublicPort, InMemory, Hocon, HoconFile];

    public static readonly OptionNames Names = new([.. PropertyKeys, .. ReferenceSetting.Keys]);

    /// <summary>Reads a section that the application passed in. Its errors are reported when the node starts.</summary>
    public static void Read(IConfiguration section, PresenceTrackerOptions options)
    {
        options.HasSection = true;
        Apply(new SectionSource(Names, options.SectionFaults).Read(section), options);
    }

    /// <summary>Sets the properties that have no key in <c>reference.conf</c>, and passes the other values on.</summary>
    public static void Apply(IReadOnlyCollection<SettingValue> source, PresenceTrackerOptions options)
    {
        var values = new SettingValues().Override(source);
        var reader = new SettingsReader(key => values[key] is { } value ? value with { Text = value.Joined } : null, options.SectionFaults);
        if (reader.Text(Host) is { } host)
            options.NodeHost = host;
        if (reader.Read(Port, Ports, PlainText.Whole) is { } port)
            options.NodePort = port;
        if (reader.Read(InMemory, PlainText.Flags, PlainText.Flag) is { } isInMemory)
            options.InMemory = isInMemory;
        options.NodePublicHost = reader.Text(PublicHost) ?? options.NodePublicHost;
        options.NodePublicPort = reader.Read(PublicPort, Ports, PlainText.Whole) ?? options.NodePublicPort;
        options.Hocon = reader.Text(Hocon) ?? options.Hocon;
        options.HoconFile = reader.Text(HoconFile) ?? options.HoconFile;
        options.SectionValues.Override(source.Where(value => ReferenceSetting.Find(value.Key) is not null));
    }
}
