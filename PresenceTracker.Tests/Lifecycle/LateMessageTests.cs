using Microsoft.Extensions.Logging;
using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.Lifecycle;

/// <summary>Messages that requests publish late in a slow shutdown.</summary>
public sealed class LateMessageTests : VirtualHostsTest
{
    [Theory]
    [InlineData(Room, int.MaxValue, 1)]
    [InlineData(Room, 10, 0)]
    [InlineData("another topic", int.MaxValue, 0)]
    public async Task One_warning_names_HandleMessagesAsync_only_if_an_ended_loop_misses_messages(string topic, int wanted, int warnings)
    {
        using var log = new RecordingLoggerProvider(category: "");
        var host = await StartHostAsync(seed: null, services =>
            services
                .AddLogging(logging => logging.AddProvider(log))
                .Configure<PresenceTrackerOptions>(node => node.Hocon += "\nakka.loglevel = WARNING")
        );
        using var stopping = new CancellationTokenSource();
        var worker = Task.Run(async () =>
        {
            await using var messages = await host.Tracker.SubscribeMessagesAsync(topic);
            await messages.Messages(stopping.Token).Take(wanted).CountAsync();
        });

        await PublishDuringShutdownAsync(host);

        await worker.InTime();
        var advice = log.Entries.Where(entry => entry.Text.Contains(nameof(Tracker.HandleMessagesAsync), StringComparison.Ordinal));
        Assert.Equal(Enumerable.Repeat(LogLevel.Warning, warnings), advice.Select(entry => entry.Level));
    }

    [Fact]
    public async Task A_handler_receives_every_message()
    {
        var host = await StartHostAsync(seed: null);
        var saved = 0;
        DisposeAfterTest(await host.Tracker.HandleMessagesAsync(Room, _ => Interlocked.Increment(ref saved)));

        await PublishDuringShutdownAsync(host);

        Assert.Equal(42, saved);
    }

    private async Task PublishDuringShutdownAsync(JobHost host)
    {
        host.BeginStop();
        for (var order = 0; order < 42; order++)
        {
            await Time.AdvanceAsync(Seconds(0.25));
            await Time.RunAsync(host.Tracker.PublishAsync(Room, "order", order));
        }
    }
}
