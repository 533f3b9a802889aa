using System.Reflection;
using StackExchange.Redis;

namespace PresenceTracker.Redis;

/// <summary>
/// Makes a connection send on threads of its own. They cost a tenth more CPU time than the thread pool, but keep sending while the pool is
/// blocked. This is the only use of a private member of StackExchange.Redis. See "Overload" in docs/internals/decisions.md.
/// </summary>
internal static class RedisThreads
{
    // The public switch of versions 3 and 4 would change the application's connections too.
    public const string FeatureFlag = "DedicatedThreads";

    private static readonly PropertyInfo? WriteMode = typeof(ConfigurationOptions).GetProperty(
        "WriteMode",
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic
    );

    private static readonly object? SyncMode =
        WriteMode is { CanWrite: true, PropertyType: { IsEnum: true } modes } && Enum.TryParse(modes, "Sync", out var mode) ? mode : null;

    public static void Dedicate(ConfigurationOptions options)
    {
        // Only version 2 uses this property.
        options.SocketManager = SocketManager.Shared;
        if (SyncMode is not null)
            WriteMode!.SetValue(options, SyncMode);
    }

    public static bool SendsOnThreadPool(bool isBorrowed) =>
        typeof(ConfigurationOptions).Assembly.GetName().Version!.Major >= 3
        && (isBorrowed || SyncMode is null)
        && !ConnectionMultiplexer.GetFeatureFlag(FeatureFlag);
}
