using PresenceTracker.Handlers;
using PresenceTracker.Host.Settings;

namespace PresenceTracker.Host.Webhooks;

/// <summary>Reports this node's share of the cluster's events to the webhook receiver while the host runs.</summary>
internal sealed class WebhookService : IHostedLifecycleService, IDisposable
{
    private readonly Tracker _tracker;
    private readonly WebhookSender _sender;
    private readonly EventReporter _reporter;
    private bool _hasStopped;

    public WebhookService(HostSettings settings, Tracker tracker, ILogger<WebhookSender> logger)
    {
        _tracker = tracker;
        _sender = new WebhookSender(settings.WebhookUrl!, () => settings.WebhookSecrets, tracker.Self.Address, tracker.SystemClock, logger);
        _reporter = new EventReporter(tracker, WebhookSender.Name, _sender, logger);
    }

    public Task StartingAsync(CancellationToken cancellationToken) => _tracker.DelayReadyAsync(_reporter.StartAsync(), cancellationToken);

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _tracker.Background.Observe("webhook-stop", StopWhenGoneAsync());
        return Task.CompletedTask;
    }

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        _reporter.AnnounceStop();
        return Task.CompletedTask;
    }

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        var undelivered = await _reporter.StopAsync(cancellationToken);
        if (!Interlocked.Exchange(ref _hasStopped, true))
            _sender.CountDropped(undelivered);
    }

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose()
    {
        _reporter.Dispose();
        _sender.Dispose();
    }

    /// <summary>After the receiver answers 410 Gone, this node sends nothing more, so it hands its topics to the other nodes.</summary>
    private async Task StopWhenGoneAsync()
    {
        await _sender.Gone;
        await StopAsync(CancellationToken.None);
    }
}
