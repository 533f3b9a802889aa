namespace PresenceTracker.Tests.Cluster.Processes;

internal static class Starting
{
    /// <summary>Finishes starting a resource, and disposes it if that fails.</summary>
    public static async Task<T> StartedAsync<T>(this T begun, Func<T, Task> finishAsync)
        where T : IAsyncDisposable
    {
        try
        {
            await finishAsync(begun);
            return begun;
        }
        catch
        {
            await begun.DisposeAsync();
            throw;
        }
    }
}
