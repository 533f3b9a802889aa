using Microsoft.Extensions.Hosting;

namespace PresenceTracker.Tests.Timeouts;

/// <summary>A base for tests of a generic host's shutdown, on virtual time.</summary>
public abstract class VirtualHostsTest : VirtualNodesTest
{
    /// <param name="seed">Null for the first node of a cluster.</param>
    /// <param name="isJobFirst">Whether the job is registered before presence, so that the host stops it later.</param>
    private protected async Task<JobHost> StartHostAsync(Tracker? seed, Action<IServiceCollection>? add = null, bool isJobFirst = false)
    {
        var (builder, job) = (Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null), new Job());

        // This timeout runs on real time. Tests pass a token instead.
        builder.Services.Configure<HostOptions>(options => options.ShutdownTimeout = Timeout.InfiniteTimeSpan);
        builder.Services.AddPresenceTracker(options =>
        {
            (options.NodePort, options.SystemClock, options.Hocon) = (0, Time, VirtualAkka.Hocon + InMemoryTransport.Hocon);
            if (seed is not null)
                options.Seeds.Add(seed.Self.Address);
        });
        add?.Invoke(builder.Services);
        builder.Services.Insert(isJobFirst ? 0 : builder.Services.Count, ServiceDescriptor.Singleton<IHostedService>(job));
        var host = DisposeAfterTest(new JobHost(builder.Build(), job.Ended));
        await Time.RunAsync(host.Host.StartAsync());
        await Time.RunAsync(host.Tracker.Ready);
        await Time.AdvanceAsync(Seconds(3.37));
        return host;
    }

    /// <summary>A host whose shutdown waits for a job.</summary>
    private protected sealed class JobHost(IHost host, TaskCompletionSource jobEnded) : IAsyncDisposable
    {
        private Task? _stopped;

        public IHost Host => host;

        public Tracker Tracker { get; } = host.Services.GetRequiredService<Tracker>();

        /// <summary>Begins the shutdown, and leaves the job running.</summary>
        public void BeginStop(CancellationToken timeout = default) => _stopped ??= host.StopAsync(timeout);

        /// <summary>Ends the job, and waits for the shutdown.</summary>
        public Task StopAsync(CancellationToken timeout = default)
        {
            jobEnded.TrySetResult();
            BeginStop(timeout);
            return _stopped!;
        }

        public async ValueTask DisposeAsync()
        {
            await StopAsync();
            await ((IAsyncDisposable)host).DisposeAsync();
        }
    }

    private sealed class Job : IHostedService
    {
        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Ended.Task;
    }
}
