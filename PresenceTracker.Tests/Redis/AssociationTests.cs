using Akka.Remote.Transport;
using Google.Protobuf;
using PresenceTracker.Redis;

namespace PresenceTracker.Tests.Redis;

/// <summary>The transport's framing, on a simulated pub/sub server.</summary>
public sealed class AssociationTests
{
    [Fact]
    public void No_frame_is_delivered_after_a_gap_when_frames_are_dropped_delayed_repeated_and_cut()
    {
        var seeds = ReplaySeed.Or(Enumerable.Range(1, 300));
        var (delivered, broken) = (0, 0);
        foreach (var seed in seeds)
        {
            var (prng, network) = (new Prng((ulong)seed), new Network());
            for (var step = 0; step < 400; step++)
                Step(prng, network);

            // Akka.Remote's heartbeats continue, so every gap is noticed.
            network.Ends.ToList().ForEach(end => end.Write(size: 8));
            network.DeliverAll();
            var replay = ReplaySeed.Command(seed, nameof(AssociationTests));
            foreach (var end in network.Ends)
            {
                Assert.True(end.Received.SequenceEqual(Enumerable.Range(0, end.Received.Count)), $"a gap or a repetition; {replay}");
                Assert.False(end.HasEventAfterClose, $"an event after the close; {replay}");
                if (!end.IsClosed && network.Ends.Find(other => other != end && other.Id == end.Id) is { IsClosed: false } peer)
                    Assert.True(end.Received.Count == peer.Written, $"a loss that closed nothing; {replay}");
            }

            delivered += network.Ends.Sum(end => end.Received.Count);
            broken += network.Ends.Count(end => end.IsClosed);
        }

        Assert.True(delivered > 0 && broken > 0, $"{delivered} frames were delivered, and {broken} ends were closed");
    }

    [Fact]
    public void Frames_that_arrive_through_two_servers_are_delivered_once_and_close_nothing()
    {
        var network = new Network();
        var sender = network.Open("a", "b");
        for (var frame = 0; frame < 3; frame++)
            sender.Write(size: 8);

        network.InFlight.AddRange([.. network.InFlight]);
        network.DeliverAll();

        Assert.Equal([0, 1, 2], network.Ends.SelectMany(end => end.Received));
        Assert.DoesNotContain(network.Ends, end => end.IsClosed);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(80)]
    public void Senders_together_stay_below_the_soft_output_limit_of_Redis_and_resume_when_the_receiver_reads(int associations)
    {
        var network = new Network();
        List<End> senders = [.. Enumerable.Range(0, associations).Select(_ => network.Open("a", "b"))];
        network.DeliverAll();

        for (var round = 0; round < 3; round++)
        {
            foreach (var sender in senders)
            {
                Assert.True(sender.Write(size: 60_000));
                while (sender.Write(size: 40_000))
                    Assert.True(network.InFlight.Sum(message => message.Bytes.Length) < 8 * 1024 * 1024);
            }

            network.DeliverAll();
        }

        Assert.Equal(senders.Sum(sender => sender.Written), network.Ends.Sum(end => end.Received.Count));
    }

    private static void Step(Prng prng, Network network)
    {
        var (messages, choice) = (network.InFlight, prng.Next(100));
        var open = network.Ends.FindAll(end => !end.IsClosed);
        if (open.Count == 0 || choice < 2)
        {
            var isFromA = prng.Next(2) == 0;
            network.Open(isFromA ? "a" : "b", isFromA ? "b" : "a");
        }
        else if (messages.Count == 0 || choice < 45)
        {
            open[prng.Next(open.Count)].Write(size: prng.Next(10) == 0 ? 40_000 : 8 + prng.Next(200));
        }
        else if (choice < 96)
        {
            network.Deliver(0);
        }
        else
        {
            var index = prng.Next(messages.Count);
            var message = messages[index];
            switch (choice)
            {
                case 96:
                    messages.RemoveRange(index, 1 + prng.Next(messages.Count - index));
                    break;
                case 97:
                    network.Deliver(index);
                    break;
                case 98 when Frame.Decode(message.Bytes)?.Kind != FrameKind.Open:
                    messages.Add(message);
                    break;
                default:
                    messages[index] = message with { Bytes = message.Bytes[..prng.Next(Math.Max(1, message.Bytes.Length))] };
                    break;
            }
        }
    }

    /// <summary>Two nodes, and the messages that they have published but not yet received.</summary>
    private sealed class Network : IAssociationEventListener
    {
        private readonly Dictionary<string, AssociationTable> _nodes;

        public Network() =>
            _nodes = new[] { "a", "b" }.ToDictionary(
                host => host,
                host => new AssociationTable(AddressOf(host), (to, bytes) => InFlight.Add((to, bytes))) { Listener = this }
            );

        public List<(string To, byte[] Bytes)> InFlight { get; } = [];

        public List<End> Ends { get; } = [];

        public End Open(string from, string to)
        {
            Ends.Add(new End(_nodes[from].Open(AddressOf(to))));
            return Ends[^1];
        }

        public void Notify(IAssociationEvent ev) => Ends.Add(new End((Association)((InboundAssociation)ev).Association));

        public void Deliver(int index)
        {
            var (to, bytes) = InFlight[index];
            InFlight.RemoveAt(index);
            if (Frame.Decode(bytes) is { } frame)
                _nodes[to].Receive(frame);
        }

        public void DeliverAll()
        {
            while (InFlight.Count > 0)
                Deliver(0);
        }

        private static Address AddressOf(string host) => new("redis", "presence", host, 1);
    }

    /// <summary>One end of an association. Each payload holds its number and its own length.</summary>
    private sealed class End : IHandleEventListener
    {
        private readonly Association _association;

        public End(Association association)
        {
            _association = association;
            association.ReadHandlerSource.SetResult(this);
        }

        public ulong Id => _association.Id;

        public int Written { get; private set; }

        /// <summary>The numbers of the received payloads; -1 for a damaged one.</summary>
        public List<int> Received { get; } = [];

        public bool IsClosed { get; private set; }

        public bool HasEventAfterClose { get; private set; }

        public bool Write(int size)
        {
            byte[] payload = [.. BitConverter.GetBytes(Written), .. BitConverter.GetBytes(size), .. new byte[size - 8]];
            var isWritten = _association.Write(ByteString.CopyFrom(payload));
            Written += isWritten ? 1 : 0;
            return isWritten;
        }

        public void Notify(IHandleEvent ev)
        {
            HasEventAfterClose |= IsClosed;
            if (ev is InboundPayload { Payload: var payload })
                Received.Add(BitConverter.ToInt32(payload.Span[4..]) == payload.Length ? BitConverter.ToInt32(payload.Span) : -1);
            else
                IsClosed = true;
        }
    }
}
