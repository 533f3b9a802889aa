using System.Text.RegularExpressions;

namespace PresenceTracker.Configuration;

/// <summary>Recognizes the names of DNS SRV records, <c>_service._proto.name</c> (RFC 2782).</summary>
internal static partial class SrvName
{
    [GeneratedRegex(@"^(_[A-Za-z0-9-]{1,62}\.){2}[A-Za-z0-9_-]{1,63}(\.[A-Za-z0-9_-]{1,63})*\.?\z")]
    private static partial Regex Pattern { get; }

    public static bool IsValid(string name) => name.Length <= NodeAddress.BytesMax && Pattern.IsMatch(name);
}
