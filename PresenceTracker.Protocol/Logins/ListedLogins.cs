namespace PresenceTracker.Protocol.Logins;

/// <summary>Finds the connections (logins) of a client ID that have presences on any node. Add and Remove count one presence.</summary>
internal sealed class ListedLogins
{
    private readonly LookupTable<ulong, (LoginId Id, int Presences)[]> _byClient = new();

    public IEnumerable<LoginId> Of(ulong client) => _byClient.TryGet(client, out var logins) ? logins.Select(login => login.Id) : [];

    public void Add(LoginId id)
    {
        // Client is a hash of the client ID, or 0 if the connection has sent none.
        if (id.Attempt.Client == 0)
            return;

        ref var logins = ref _byClient.GetOrAddRef(id.Attempt.Client);
        logins ??= [];
        if (Array.FindIndex(logins, login => login.Id == id) is >= 0 and var index)
            logins[index].Presences++;
        else
            logins = [.. logins, (id, 1)];
    }

    public void Remove(LoginId id)
    {
        if (!_byClient.TryGet(id.Attempt.Client, out var logins))
            return;

        var index = Array.FindIndex(logins, login => login.Id == id);
        if (index < 0 || --logins[index].Presences > 0)
            return;

        if (logins.Length == 1)
            _byClient.Remove(id.Attempt.Client);
        else
            _byClient[id.Attempt.Client] = Array.FindAll(logins, login => login.Presences > 0);
    }
}
