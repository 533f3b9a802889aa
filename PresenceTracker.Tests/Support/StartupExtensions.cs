namespace PresenceTracker.Tests.Support;

internal static class StartupExtensions
{
    /// <summary>Finishes starting a resource, and disposes it if that fails.</summary>
    public static async Task<T> StartedAsync<T>(this T resource, Func<T, Task> finishAsync)
        where T : IAsyncDisposable
    {
        try
        {
            await finishAsync(resource);
            return resource;
        }
        catch
        {
            await resource.DisposeAsync();
            throw;
        }
    }
}
