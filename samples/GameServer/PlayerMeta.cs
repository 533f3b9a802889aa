using System.Text.Json;
using System.Text.Json.Serialization;

namespace GameServer;

/// <summary>The player's metadata, which is visible to other players.</summary>
internal sealed record PlayerMeta(int Level, Activity Activity);

internal enum Activity
{
    Exploring,
    Fighting,
}

/// <summary>The JSON format of the metas, such as <c>{"level":3,"activity":"Fighting"}</c>.</summary>
[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, UseStringEnumConverter = true)]
[JsonSerializable(typeof(PlayerMeta))]
internal sealed partial class GameJson : JsonSerializerContext;
