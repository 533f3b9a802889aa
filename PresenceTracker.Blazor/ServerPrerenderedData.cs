using System.Security.Cryptography;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Web;
using Microsoft.Extensions.Caching.Memory;
using PresenceTracker.Blazor.Client;
using PresenceTracker.Load;

namespace PresenceTracker.Blazor;

/// <summary>
/// Saves the data of prerendered components, and restores it in a circuit. For WebAssembly, the data is part of the page. For a circuit, it
/// stays on this server and the page has only its ID, because the browser sends the page's state back in a message of at most 32 KB.
/// </summary>
/// <param name="consent">Null unless the application lets its pages carry the data.</param>
internal sealed class ServerPrerenderedData(
    PersistentComponentState? state,
    ServerPrerenderedData.Cache cache,
    ServerPrerenderedData.BrowserConsent? consent,
    bool setsNames
) : PrerenderedData(state)
{
    private const string CircuitStateKey = "PresenceTracker.PrerenderedId";

    // Further components are empty until their live data arrives, rather than delay the page.
    private const int BrowserLengthMax = 256 * 1024;

    private readonly PersistentComponentState? _state = state;
    private readonly Dictionary<IComponent, (string Query, object Data)> _forCircuit = [];
    private readonly Dictionary<IComponent, string[]> _forBrowser = [];
    private PersistingComponentStateSubscription? _persistingNameOption;

    // The data has more than the template shows. It also bypasses the hub's middleware and filters.
    private bool MayShareWithBrowser => consent is not null;

    public static bool CanRunInBrowser(IComponentRenderMode? mode) => mode is InteractiveWebAssemblyRenderMode or InteractiveAutoRenderMode;

    public override bool ShareNameOption(IComponentRenderMode? prerenderedFor)
    {
        if (setsNames && CanRunInBrowser(prerenderedFor))
            _persistingNameOption ??= _state?.RegisterOnPersisting(PersistNameOptionAsync, RenderMode.InteractiveWebAssembly);
        return setsNames;
    }

    public override void Save(IComponent component, IComponentRenderMode? mode, string query, object data)
    {
        if (mode is InteractiveServerRenderMode or InteractiveAutoRenderMode)
        {
            if (_forCircuit.Count == 0)
                _state?.RegisterOnPersisting(PersistForCircuitAsync, RenderMode.InteractiveServer);
            _forCircuit[component] = (query, data);
        }

        if (CanRunInBrowser(mode) && MayShareWithBrowser && data is string json)
        {
            if (_forBrowser.Count == 0)
                _state?.RegisterOnPersisting(PersistForBrowserAsync, RenderMode.InteractiveWebAssembly);
            _forBrowser[component] = [query, json];
        }
    }

    protected override IEnumerable<(string Query, object Data)>? Restore() =>
        _state?.TryTakeFromJson<string>(CircuitStateKey, out var id) == true ? cache.Take(id!) : null;

    private Task PersistNameOptionAsync()
    {
        _state!.PersistAsJson(NamesStateKey, true);
        return Task.CompletedTask;
    }

    private Task PersistForCircuitAsync()
    {
        _state!.PersistAsJson(CircuitStateKey, cache.Add([.. _forCircuit.Values]));
        return Task.CompletedTask;
    }

    private Task PersistForBrowserAsync()
    {
        var length = 0L;
        var entries = _forBrowser.Values.TakeWhile(entry => (length += entry.Sum(text => text.Length)) <= BrowserLengthMax);
        _state!.PersistAsJson(BrowserStateKey, entries.ToArray());
        return Task.CompletedTask;
    }

    internal sealed class BrowserConsent;

    /// <summary>Keeps the data of pages until their circuits start. Bounded, because any client can request pages. Thread-safe.</summary>
    internal sealed class Cache : IDisposable
    {
        private static readonly int BytesMax = MemoryBudget.Fit(16 * 1024 * 1024);

        // For a topic's list, which shares its memory with the tracker.
        private const int EntryBytes = 2 * 1024;

        private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(30);

        private readonly MemoryCache _pages = new(new MemoryCacheOptions { SizeLimit = BytesMax, ExpirationScanFrequency = Lifetime });

        /// <returns>The ID for <see cref="Take"/>.</returns>
        public string Add((string Query, object Data)[] page)
        {
            var id = RandomNumberGenerator.GetHexString(32);
            var bytes = page.Sum(entry => EntryBytes + (sizeof(char) * ((long)entry.Query.Length + ((entry.Data as string)?.Length ?? 0))));
            _pages.Set(id, page, new MemoryCacheEntryOptions { Size = bytes, AbsoluteExpirationRelativeToNow = Lifetime });
            return id;
        }

        /// <returns>Null if the data has expired, did not fit, or is on another server.</returns>
        public (string Query, object Data)[]? Take(string id)
        {
            var page = _pages.Get<(string, object)[]>(id);
            _pages.Remove(id);
            return page;
        }

        public void Dispose() => _pages.Dispose();
    }
}
