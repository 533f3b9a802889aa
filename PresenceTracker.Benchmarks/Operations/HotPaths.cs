using BenchmarkDotNet.Attributes;
using Google.Protobuf;
using PresenceTracker.Benchmarks.Scenarios;
using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Identity;
using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Presences;
using PresenceTracker.Protocol.Replication;
using PresenceTracker.Reading;
using PresenceTracker.Wire;

namespace PresenceTracker.Benchmarks.Operations;

/// <summary>Microbenchmarks of the code that runs for every change or read. The data is 100 joins in 10 topics of one shard.</summary>
[MemoryDiagnoser]
public class HotPaths
{
    private const int Changes = 100;
    private const int Topics = 10;
    private const int Replicas = 1_000;

    private static readonly ReplicaId ReaderReplica = new(new NodeId("127.0.0.1:1", new Incarnation(1, 1)), 0, 0);
    private static readonly ReplicaId WriterReplica = new(new NodeId("127.0.0.1:2", new Incarnation(1, 2)), 0, 0);
    private static readonly PresenceSetOptions Options = new() { ShardCount = 1 };

    private readonly PresenceSet _writer = new(WriterReplica, Options);
    private readonly RefSource _refs = new(WriterReplica.Node.Incarnation.ProcessId);
    private readonly ShardView _view = new();
    private readonly ContextTable _contexts = new(shardCount: 1);
    private readonly BucketGrid _grid = BucketGrid.For(shardCount: 1, Replicas);
    private ReplicaChanges _delta = null!;
    private ByteString _bytes = null!;
    private ChangeBatch _batch = null!;

    [GlobalSetup]
    public void Setup()
    {
        foreach (var presence in Presences.Make(Changes, Topics))
        {
            var id = new PresenceId(presence.Topic, presence.Key, presence.Owner);
            _writer.Track(new WriteOperation.Track(id, _refs.Next(), presence.Meta, TimeSpan.Zero, OrUpdate: false));
        }

        _batch = _writer.CompleteBatch();
        _delta = _writer.OwnOperationsAfter(0).Single();
        _bytes = Encode();
        for (var node = 0; node < Replicas; node++)
        {
            _contexts.Add(new ReplicaId(new NodeId($"127.0.0.1:{node}", new Incarnation(1, 1)), 0, 0), new PullPosition(1, 0, 0));
        }

        Publish();
    }

    /// <summary>Merges the delta into a new, empty set.</summary>
    [Benchmark]
    public object Merge()
    {
        var reader = new PresenceSet(ReaderReplica, Options);
        reader.Replicas.NodeUp(new NodeRecord(WriterReplica.Node, 0, []));
        reader.Apply(_delta);
        return reader.CompleteBatch();
    }

    [Benchmark]
    public int Extract() => _writer.OwnOperationsAfter(0).Length;

    // Encode a copy, because each delta instance caches its encoding.
    [Benchmark]
    public ByteString Encode() => ChangesCodec.Encode(_delta with { }, isBrief: true);

    [Benchmark]
    public object Decode() => ChangesCodec.Decode(_bytes.Span, WriterReplica);

    /// <summary>The hashes of all buckets of 1,000 replicas.</summary>
    [Benchmark]
    public ulong[] Digest() => _contexts.BucketHashes(_grid);

    [Benchmark]
    public void Publish() => _view.Publish(_batch);

    [Benchmark]
    public int List()
    {
        var characters = 0;
        foreach (var presence in _view.Topic(Presences.TopicOf(0)))
        {
            characters += presence.Key.Length;
        }

        return characters;
    }
}
