namespace PresenceTracker.Tests.Support;

/// <summary>An event that the hub sent to a client.</summary>
/// <param name="Topic">Empty for the events of a key subscription.</param>
/// <param name="Data">A state, diff or count.</param>
internal sealed record HubEvent(string Name, string Topic, JsonElement Data)
{
    public const string State = "presence_state";
    public const string Diff = "presence_diff";
    public const string Count = "presence_count";
    public const string KeysState = "keys_state";
    public const string KeysDiff = "keys_diff";

    /// <summary>The keys of a state.</summary>
    public IEnumerable<string> Keys => Data.EnumerateObject().Select(user => user.Name);

    public IEnumerable<string> Joins => JoinedRefs.Select(joined => joined.Key);

    public IEnumerable<string> Leaves => LeftRefs.Select(left => left.Key);

    public IEnumerable<(string Key, string Ref)> JoinedRefs => Refs(Data.GetProperty("joins"));

    public IEnumerable<(string Key, string Ref)> LeftRefs => Refs(Data.GetProperty("leaves"));

    public static IEnumerable<(string Key, string Ref)> Refs(JsonElement users) =>
        from user in users.EnumerateObject()
        from meta in user.Value.GetProperty("metas").EnumerateArray()
        select (user.Name, meta.GetProperty("phx_ref").GetString()!);
}
