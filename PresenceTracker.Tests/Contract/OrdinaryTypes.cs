using System.Numerics;
using System.Text.Json.Serialization;

namespace PresenceTracker.Tests.Contract;

/// <summary>Types that applications use as metas and payloads, and a generated context for all but <see cref="Unlisted"/>.</summary>
internal static partial class OrdinaryTypes
{
    public interface INamed
    {
        string Name { get; }
    }

    public sealed record Scalars(DayOfWeek Day, DateTimeOffset At, TimeSpan Idle, decimal Score, ulong Id, string? Note);

    public sealed record Lists(string[] Tags, byte[] Bytes);

    public sealed class Settable
    {
        public string SessionToken = "secret";

        public string Name { get; set; } = "ann";
    }

    public class Session
    {
        public string SessionToken = "secret";

        public string Name { get; private set; } = "ann";
    }

    public sealed class Unlisted : Session;

    public sealed record Party(List<Session> Members);

    public sealed class Device
    {
        public IPEndPoint Address = new(IPAddress.Loopback, 80);

        public string Name { get; } = "ann";
    }

    public sealed class Marked
    {
        [JsonInclude]
        public int Level = 3;

        [JsonIgnore]
        public string SessionToken = "secret";

        [JsonPropertyName("nick")]
        public string Name { get; } = "ann";
    }

    public sealed class PartlyMarked
    {
        [JsonInclude]
        public int Level = 3;

        public string SessionToken = "secret";
    }

    public class OnlyFields
    {
        public int Level = 3;
        public string Team = "red";
    }

    public sealed class InheritedFields : OnlyFields
    {
        public string Name { get; } = "ann";
    }

    public sealed class IgnoredProperty : OnlyFields
    {
        [JsonIgnore]
        public bool IsNew => Level == 0;
    }

    public struct Health
    {
        public int Points;

        public readonly bool IsAlive => Points > 0;
    }

    public readonly record struct Cell(int Row, int Column);

    public sealed record Unit(Vector3 At);

    [JsonDerivedType(typeof(Account), "account")]
    [JsonDerivedType(typeof(Guest), "guest")]
    public abstract record Entity;

    public record Profile(string Name) : Entity, INamed;

    public sealed record Account(string Name, string Email) : Profile(Name);

    public sealed record Guest(string Name) : Profile(Name);

    public abstract record Command;

    public sealed record Attack(int Target) : Command;

    [JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
    [JsonSerializable(typeof(Scalars))]
    [JsonSerializable(typeof(Lists))]
    [JsonSerializable(typeof(Settable))]
    [JsonSerializable(typeof(Session))]
    [JsonSerializable(typeof(Party))]
    [JsonSerializable(typeof(Device))]
    [JsonSerializable(typeof(Marked))]
    [JsonSerializable(typeof(PartlyMarked))]
    [JsonSerializable(typeof(OnlyFields))]
    [JsonSerializable(typeof(InheritedFields))]
    [JsonSerializable(typeof(IgnoredProperty))]
    [JsonSerializable(typeof(Health))]
    [JsonSerializable(typeof(Cell))]
    [JsonSerializable(typeof(Unit))]
    [JsonSerializable(typeof(Quaternion))]
    [JsonSerializable(typeof((int, string)))]
    [JsonSerializable(typeof(Entity))]
    [JsonSerializable(typeof(Profile))]
    [JsonSerializable(typeof(INamed))]
    [JsonSerializable(typeof(Command))]
    [JsonSerializable(typeof(Attack))]
    [JsonSerializable(typeof(Dictionary<string, object>))]
    [JsonSerializable(typeof(JsonObject))]
    [JsonSerializable(typeof(JsonElement))]
    public sealed partial class GeneratedContext : JsonSerializerContext;
}
