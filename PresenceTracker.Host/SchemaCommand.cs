using PresenceTracker.Host.Settings;

namespace PresenceTracker.Host;

/// <summary><c>presence-tracker schema</c>: prints the SQL that creates the PostgreSQL tables.</summary>
internal static class SchemaCommand
{
    public const string Name = "schema";
    public const string Usage = "presence-tracker schema [--schema NAME] [--role NAME]";

    /// <param name="arguments">The arguments after <c>schema</c>.</param>
    /// <exception cref="HostStartException">An argument is invalid.</exception>
    public static string Run(IReadOnlyList<string> arguments)
    {
        Dictionary<string, string> values = [];
        for (var i = 0; i < arguments.Count; i++)
        {
            var parts = arguments[i].Split('=', 2);
            var (name, value) = (parts[0], parts.Length == 2 ? parts[1] : arguments.ElementAtOrDefault(++i));

            // An unknown argument is not shown, because it may be a connection string.
            if (name is not ("--schema" or "--role"))
                throw new HostStartException($"an argument is unknown. Usage: {Usage}");
            if (value is null or "" or ['-', '-', ..])
                throw new HostStartException($"{name} needs a value");
            if (!values.TryAdd(name, value))
                throw new HostStartException($"{name} is given twice");
        }

        return PostgreSqlTrackerStore.GetSchemaScript(values.GetValueOrDefault("--schema"), values.GetValueOrDefault("--role"));
    }
}
