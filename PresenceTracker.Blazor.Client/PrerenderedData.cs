using Microsoft.AspNetCore.Components;

namespace PresenceTracker.Blazor.Client;

/// <summary>
/// Hands what a component showed during prerendering to its interactive instance, which shows it until live data arrives. Blazor discards
/// the prerendered HTML at the first interactive render. This class serves the browser. Call it only on the renderer's dispatcher.
/// </summary>
/// <param name="state">Null if the host persists no state.</param>
internal class PrerenderedData(PersistentComponentState? state)
{
    protected const string BrowserStateKey = "PresenceTracker.Prerendered";
    protected const string NamesStateKey = "PresenceTracker.SetsNames";

    // By query. Each component takes its entry, so that one that is added later does not show outdated data.
    private Dictionary<string, Queue<object>>? _restored;
    private bool _serverSetsNames;

    /// <summary>Returns whether the server calls <c>UseUserName</c>. A server also passes that on to the browser.</summary>
    /// <param name="prerenderedFor">The mode for which the calling component is being prerendered, if any.</param>
    public virtual bool ShareNameOption(IComponentRenderMode? prerenderedFor) =>
        _serverSetsNames |= state?.TryTakeFromJson<bool>(NamesStateKey, out _) == true;

    /// <summary>Records what a component shows, if it is going to become interactive. Only a server prerenders.</summary>
    /// <param name="query">Identifies the data, and is the same for the interactive instance.</param>
    /// <param name="data">JSON text or, only for a circuit, any immutable object.</param>
    public virtual void Save(IComponent component, IComponentRenderMode? mode, string query, object data) { }

    public object? Peek(string query) => Find(query)?.Peek();

    public object? Take(string query) => Find(query)?.Dequeue();

    /// <returns>Null if no data has arrived since the last call. An enhanced navigation brings that of another page.</returns>
    protected virtual IEnumerable<(string Query, object Data)>? Restore() =>
        state?.TryTakeFromJson<string[][]>(BrowserStateKey, out var entries) == true
            ? entries?.Select(entry => (entry[0], (object)entry[1]))
            : null;

    private Queue<object>? Find(string query)
    {
        if (Restore()?.GroupBy(entry => entry.Query, entry => entry.Data) is { } groups)
            _restored = groups.ToDictionary(group => group.Key, group => new Queue<object>(group));
        return _restored?.GetValueOrDefault(query) is { Count: > 0 } entries ? entries : null;
    }
}
