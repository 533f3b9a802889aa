using System.Reflection;

namespace PresenceTracker.Tests.Contract;

/// <summary>The public types of the packages that applications reference.</summary>
internal static class PublicTypes
{
    private static readonly string[] Packages =
    [
        "",
        ".AkkaHosting",
        ".Blazor",
        ".Blazor.Client",
        ".PostgreSql",
        ".Redis",
        ".SignalR",
        ".SignalR.Client",
        ".Sqlite",
    ];

    public static List<Type> All { get; } = [.. Packages.SelectMany(name => Assembly.Load($"PresenceTracker{name}").GetExportedTypes())];

    public static string NameOf(Type type) =>
        type.IsGenericType ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GetGenericArguments().Select(NameOf))}>" : type.Name;
}
