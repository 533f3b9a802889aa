using System.Text;

namespace PresenceTracker.Configuration;

// Checks the arguments of calls against the configured limits.
internal sealed partial class PresenceSettings
{
    // This key would pollute the prototype in JavaScript clients that keep presences in a plain object, as older Phoenix clients do.
    private const string PrototypeKey = "__proto__";

    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>
    /// Validates a topic with the same rules as the tracker's methods. Use it to reject a topic before you queue or batch a call.
    /// </summary>
    /// <exception cref="LimitExceededException">
    /// <paramref name="topic"/> is empty, longer than <see cref="TopicBytesMax"/>, or not valid Unicode.
    /// </exception>
    public void CheckTopic(string topic) => CheckText("topic", topic, TopicBytesMax);

    /// <summary>Validates a key with the same rules as the tracker's methods.</summary>
    /// <exception cref="LimitExceededException">
    /// <paramref name="key"/> is empty, longer than <see cref="KeyBytesMax"/>, or not valid Unicode; or it is <c>__proto__</c>, which is
    /// reserved to prevent prototype pollution in JavaScript clients.
    /// </exception>
    public void CheckKey(string key)
    {
        CheckText("key", key, KeyBytesMax);
        if (key == PrototypeKey)
        {
            throw new LimitExceededException("key", PrototypeKey, "any other name", option: nameof(key));
        }
    }

    /// <summary>Validates the size of a presence's metadata (its meta) with the same rules as the tracker's methods.</summary>
    /// <exception cref="LimitExceededException"><paramref name="meta"/> is larger than <see cref="MetaBytesMax"/>.</exception>
    public void CheckMeta(Meta meta)
    {
        ArgumentNullException.ThrowIfNull(meta);
        if (meta.Utf8.Length > MetaBytesMax)
        {
            throw TooLarge("meta", meta.Utf8.Length, MetaBytesMax, "presence.limits.meta");
        }
    }

    internal void CheckMessage(string name, string? sender, int payloadBytes)
    {
        CheckText("message name", name, WireLimits.MessageNameBytesMax, nameof(name));
        if (sender is not null)
            CheckText("message sender", sender, WireLimits.MessageNameBytesMax, nameof(sender));

        if (payloadBytes > MessageBytesMax)
        {
            throw TooLarge("message", payloadBytes, MessageBytesMax, "presence.messages.size");
        }
    }

    internal static void CheckChannel(string name) => CheckText("channel", name, WireLimits.MessageNameBytesMax, nameof(name));

    internal void CheckOwner(string ownerId) => CheckText("owner", ownerId, OwnerBytesMax);

    /// <param name="option">
    /// The option or parameter to name in the error. Null for the setting under <c>presence.limits</c> with the limit's name.
    /// </param>
    private static void CheckText(string limit, string text, int bytesMax, string? option = null)
    {
        ArgumentNullException.ThrowIfNull(text, limit);
        int length;
        try
        {
            length = StrictUtf8.GetByteCount(text);
        }
        catch (EncoderFallbackException)
        {
            throw Exceeded(limit, "text with an unpaired surrogate", "well-formed Unicode", option);
        }

        if (length < 1 || length > bytesMax)
        {
            throw Exceeded(limit, $"{length} bytes", $"1 to {bytesMax} bytes", option);
        }
    }

    internal static LimitExceededException TooLarge(string limit, int bytes, int bytesMax, string option) =>
        new(limit, $"{bytes} bytes", $"at most {bytesMax} bytes", option) { Code = PresenceErrorCode.TooLarge };

    private static LimitExceededException Exceeded(string limit, string value, string allowed, string? option) =>
        new(limit, value, allowed, option ?? $"presence.limits.{limit}");
}
