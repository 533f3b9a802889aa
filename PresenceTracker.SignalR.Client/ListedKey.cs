using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace PresenceTracker.SignalR.Client;

/// <summary>
/// A key in a topic, usually a user id, with the metadata of each of its connections. Immutable: a change creates a new instance.
/// </summary>
/// <param name="Metas">
/// One for each connection, in ordinal order of their refs, so an update can change the order. Empty in a change that reports that the key
/// has left.
/// </param>
/// <param name="Json">
/// The key's entry as the server last sent it, for reading fields that the server's <c>IPresenceEnricher</c> adds. Its metas can be a
/// subset of <see cref="Metas"/>.
/// </param>
public sealed record ListedKey(string Key, ImmutableArray<ListedMeta> Metas, JsonElement Json);

/// <summary>The metadata of one of a user's connections (such as a tab or a device) in a topic.</summary>
/// <param name="Ref">A unique reference that changes with each update.</param>
/// <param name="Json">The meta as a JSON object, including fields that the server adds, such as <c>phx_ref</c>.</param>
public sealed record ListedMeta(string Ref, JsonElement Json)
{
    /// <summary>Identifies the connection across updates. After a reconnect, it is a best guess.</summary>
    internal string FirstRef { get; init; } = Ref;

    internal JsonSerializerOptions Options { get; init; } = ClientJson.DefaultOptions;

    /// <summary>
    /// The time at which this connection joined the topic, by the server's clock. Null unless the hub's URL has <c>?since=true</c>.
    /// </summary>
    public DateTimeOffset? Since =>
        Json.ValueKind == JsonValueKind.Object
        && Json.TryGetProperty("phx_since", out var since)
        && since.ValueKind == JsonValueKind.Number
        && since.TryGetUInt32(out var seconds)
            ? DateTimeOffset.FromUnixTimeSeconds(seconds)
            : null;

    /// <summary>Deserializes the meta.</summary>
    /// <exception cref="JsonException">The meta cannot be deserialized as <typeparamref name="TMeta"/>.</exception>
    public TMeta As<TMeta>() =>
        ClientJson.TryRead<TMeta>(Json, Options, out var meta) ? meta! : ClientJson.Read<TMeta>(WithoutServerFields(), Options)!;

    /// <summary>Deserializes the meta if possible. Prefer it to <see cref="As"/>, because other clients can publish any JSON.</summary>
    /// <returns>False if the meta does not match <typeparamref name="TMeta"/>.</returns>
    public bool TryAs<TMeta>([NotNullWhen(true)] out TMeta? meta) =>
        ClientJson.TryRead(Json, Options, out meta) || ClientJson.TryRead(WithoutServerFields(), Options, out meta);

    // Some types read phx_ref, so it is removed only for those that reject it, such as a dictionary of numbers.
    private JsonElement WithoutServerFields() =>
        Json.ValueKind == JsonValueKind.Object
            ? ClientJson.WithoutMembers(Json, name => name.StartsWith("phx_", StringComparison.Ordinal))
            : Json;
}
