using System.Text.Json.Serialization;

namespace PresenceTracker.Tests.Support;

/// <summary>A source-generated context whose JSON differs from the default in both names and values.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseUpper,
    UseStringEnumConverter = true,
    WriteIndented = true
)]
[JsonSerializable(typeof(Gamer))]
[JsonSerializable(typeof(Meta))]
[JsonSerializable(typeof(Messages.TopicMessage))]
internal sealed partial class GameJson : JsonSerializerContext;

internal sealed record Gamer(GameMode GameMode)
{
    public const string RankedJson = """{"GAME_MODE":"Ranked"}""";

    public static Gamer Ranked { get; } = new(GameMode.Ranked);

    public static Gamer Casual { get; } = new(GameMode.Casual);
}

internal enum GameMode
{
    None,
    Casual,
    Ranked,
}
