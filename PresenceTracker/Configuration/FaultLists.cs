namespace PresenceTracker.Configuration;

/// <summary>Checks collect their errors in one list, so that the user sees all of them at once.</summary>
internal static class FaultLists
{
    public static void Add(this List<ConfigurationFault> faults, string key, string value, string allowed, string? source = null) =>
        faults.Add(new ConfigurationFault(key, value, allowed) { Source = source });
}
