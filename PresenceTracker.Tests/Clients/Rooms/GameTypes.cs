using System.Numerics;
using System.Text.Json.Serialization;

namespace PresenceTracker.Tests.Clients.Rooms;

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Vector3))]
[JsonSerializable(typeof(AccountId))]
[JsonSerializable(typeof(GridCell))]
[JsonSerializable(typeof(PlayerState))]
internal sealed partial class GameTypes : JsonSerializerContext;

[JsonDerivedType(typeof(InMatch), "match")]
internal abstract record PlayerState;

internal sealed record InMatch(string Map) : PlayerState;

internal sealed record UnlistedState(int Seat) : PlayerState;

[JsonDerivedType(typeof(Shot), 1)]
internal interface IGameEvent;

internal readonly record struct Shot(int Damage) : IGameEvent;

internal readonly struct AccountId(ulong id)
{
    public readonly ulong Value = id;
}

[method: JsonConstructor]
internal readonly struct GridCell(int row, int column)
{
    private readonly int _column = column;

    public int Row { get; } = row;

    public int Column => _column;
}

internal struct HitPoints
{
#pragma warning disable IDE1006 // Named as in games.
    public int left;
#pragma warning restore IDE1006

    public readonly int Left => left;
}

internal sealed class Weapon(int ammo)
{
    public readonly int Ammo = ammo;
}
