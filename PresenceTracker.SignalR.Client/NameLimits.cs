using System.Collections.Immutable;
using System.Text;

namespace PresenceTracker.SignalR.Client;

/// <summary>Rejects keys and topics that no server accepts, because one of them would make it reject the whole list.</summary>
internal static class NameLimits
{
    // A setting of the server can lower these.
    private const int KeyBytesMax = 256;
    private const int TopicBytesMax = 512;

    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public static string CheckKey(string key) =>
        key == "__proto__"
            ? throw new ArgumentException($"The key '{key}' is reserved.", nameof(key))
            : CheckLength(key, KeyBytesMax, nameof(key));

    public static string CheckTopic(string topic) => CheckLength(topic, TopicBytesMax, nameof(topic));

    public static ImmutableSortedSet<string> CheckKeys(IEnumerable<string> keys) =>
        keys.Select(CheckKey).ToImmutableSortedSet(StringComparer.Ordinal);

    public static ImmutableSortedSet<string> CheckTopics(IEnumerable<string> topics) =>
        topics.Select(CheckTopic).ToImmutableSortedSet(StringComparer.Ordinal);

    private static string CheckLength(string name, int bytesMax, string parameter)
    {
        var bytes = StrictUtf8.GetByteCount(name ?? throw new ArgumentNullException(parameter));
        return bytes >= 1 && bytes <= bytesMax
            ? name
            : throw new ArgumentException($"Invalid {parameter}: {bytes} bytes. Expected 1 to {bytesMax} bytes.", parameter);
    }
}
