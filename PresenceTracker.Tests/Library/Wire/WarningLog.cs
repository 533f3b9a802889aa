using System.Threading.Channels;
using Akka.Event;

namespace PresenceTracker.Tests.Library.Wire;

/// <summary>Records the warnings and errors that an actor system logs.</summary>
internal sealed class WarningLog : IDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);

    private readonly Channel<string> _entries = Channel.CreateUnbounded<string>();
    private readonly ActorSystem _system;
    private readonly IActorRef _listener;

    public WarningLog(ActorSystem system)
    {
        _system = system;
        _listener = system.ActorOf(Props.Create(() => new Listener(_entries.Writer)));
        system.EventStream.Subscribe(_listener, typeof(Warning));
        system.EventStream.Subscribe(_listener, typeof(Error));
    }

    /// <summary>Consumes log entries until one contains the text.</summary>
    public async Task WaitForAsync(string text)
    {
        using var timeout = new CancellationTokenSource(WaitTimeout);
        List<string> other = [];
        try
        {
            while (await _entries.Reader.ReadAsync(timeout.Token) is var entry)
            {
                if (entry.Contains(text, StringComparison.Ordinal))
                {
                    return;
                }

                other.Add(entry);
            }
        }
        catch (OperationCanceledException)
        {
            throw new TimeoutException($"No log entry contains '{text}'. There were {other.Count} others: {string.Join(" | ", other)}");
        }
    }

    /// <summary>Asserts that the next log entry contains the text.</summary>
    public async Task ExpectNextAsync(string text)
    {
        var first = await _entries.Reader.ReadAsync().AsTask().WaitAsync(WaitTimeout);
        Assert.True(first.Contains(text, StringComparison.Ordinal), first);
    }

    public void Dispose() => _system.Stop(_listener);

    private sealed class Listener : ReceiveActor
    {
        public Listener(ChannelWriter<string> entries) => Receive<LogEvent>(entry => entries.TryWrite($"{entry.Message}"));
    }
}
