using System.Globalization;
using System.Net.Sockets;

namespace PresenceTracker.Tests.Library.Api;

[Collection(SingleNodeCollection.Name)]
public sealed class BadInputTests(SingleNode node)
{
    private readonly Tracker _tracker = node.Tracker;
    private readonly string _topic = node.NewTopic();
    private readonly Owner _owner = Owner.Connection("c1");

    [Theory]
    [InlineData(512, 256, 245, 4096)]
    [InlineData(1, 1, 1, 2)]
    public async Task A_call_at_its_limits_is_served(int topicBytes, int keyBytes, int nameBytes, int metaBytes)
    {
        // The limits are in bytes, so the text uses two-byte characters.
        var topic = TextOfBytes(topicBytes);
        var owner = Owner.Connection(TextOfBytes(nameBytes));

        var result = await _tracker.TrackAsync(topic, TextOfBytes(keyBytes), owner, MetaOf(metaBytes));

        Assert.Equal(TrackStatus.Tracked, result.Status);
        Assert.Equal(metaBytes, Assert.Single(_tracker.GetByKey(topic, TextOfBytes(keyBytes))).Meta.Utf8.Length);
        await _tracker.UntrackAsync(topic, TextOfBytes(keyBytes), owner);
    }

    [Theory]
    [InlineData(513, 1, 1, 2, "topic", "513 bytes", "1 to 512 bytes")]
    [InlineData(0, 1, 1, 2, "topic", "0 bytes", "1 to 512 bytes")]
    [InlineData(1, 257, 1, 2, "key", "257 bytes", "1 to 256 bytes")]
    [InlineData(1, 0, 1, 2, "key", "0 bytes", "1 to 256 bytes")]
    [InlineData(1, 1, 246, 2, "owner", "257 bytes", "1 to 256 bytes")]
    [InlineData(1, 1, 1, 4097, "meta", "4097 bytes", "at most 4096 bytes")]
    public async Task A_call_over_a_limit_reports_the_limit_the_value_and_the_option(
        int topicBytes,
        int keyBytes,
        int nameBytes,
        int metaBytes,
        string limit,
        string value,
        string allowed
    )
    {
        var (topic, key, owner, meta) = (
            TextOfBytes(topicBytes),
            TextOfBytes(keyBytes),
            Owner.Connection(TextOfBytes(nameBytes)),
            MetaOf(metaBytes)
        );
        await _tracker.TrackAsync(_topic, "alice", _owner);

        await AssertRejected(() => _tracker.TrackAsync(topic, key, owner, meta));
        await AssertRejected(() => _tracker.TrackOrUpdateAsync(topic, key, owner, meta));
        await AssertRejected(() => _tracker.UpdateAsync(topic, key, owner, meta));
        TrackRequest[] many = [new(_topic, "bob", _owner, Meta.Empty), new(topic, key, owner, meta)];
        await AssertRejected(() => _tracker.TrackManyAsync(many));
        await AssertRejected(() => _tracker.TrackOrUpdateManyAsync(many));
        if (limit != "meta")
        {
            await AssertRejected(() => _tracker.UntrackAsync(topic, key, owner));
            await AssertRejected(() => _tracker.UntrackManyAsync([(_topic, "alice", _owner), (topic, key, owner)]));
        }
        else
        {
            await AssertRejected(() => _tracker.UpdateAsync(_topic, "alice", _owner, (Meta _) => meta));
        }

        if (limit == "topic")
        {
            await AssertRejected(() => _tracker.SubscribeAsync(topic));
        }

        Assert.Equal(["alice"], _tracker.List(_topic).Keys);
        Assert.Equal("{}", Assert.Single(_tracker.List(_topic)).Meta.ToString());

        async Task AssertRejected(Func<Task> call)
        {
            var rejected = await Assert.ThrowsAsync<LimitExceededException>(call);
            Assert.Equal(
                (limit, value, allowed, $"presence.limits.{limit}"),
                (rejected.Limit, rejected.Value, rejected.Allowed, rejected.Option)
            );
            var (code, message) =
                limit == "meta"
                    ? (PresenceErrorCode.TooLarge, $"Limit exceeded for meta: {value}. Allowed: {allowed}")
                    : (PresenceErrorCode.InvalidRequest, $"Invalid {limit}: {value}. Expected {allowed}");
            Assert.Equal((code, $"{message} (option: presence.limits.{limit})."), (rejected.Code, rejected.Message));
        }
    }

    [Fact]
    public async Task An_unpaired_surrogate_is_rejected()
    {
        await AssertRejected("topic", "\ud800", "k", "c");
        await AssertRejected("key", "t", "k\udc00", "c");
        await AssertRejected("owner", "t", "k", "\udc00\ud800");

        async Task AssertRejected(string limit, string topic, string key, string connection)
        {
            var rejected = await Assert.ThrowsAsync<LimitExceededException>(() =>
                _tracker.TrackAsync(topic, key, Owner.Connection(connection))
            );
            Assert.Equal((limit, "well-formed Unicode"), (rejected.Limit, rejected.Allowed));
        }
    }

    [Theory]
    [InlineData("[]", "a meta must be a JSON object, not Array")]
    [InlineData("1", "a meta must be a JSON object, not Number")]
    [InlineData("null", "a meta must be a JSON object, not Null")]
    [InlineData("\"text\"", "a meta must be a JSON object, not String")]
    [InlineData("""{"phx_ref":"x"}""", "the member phx_ref is reserved")]
    [InlineData("""{"a":1,"phx_ref_prev":null}""", "the member phx_ref_prev is reserved")]
    [InlineData("""{"a":1,"a":2}""", "duplicate")]
    [InlineData("""{"a":{"b":1,"b":2}}""", "duplicate")]
    [InlineData("""{"a":1""", "not valid JSON")]
    [InlineData("", "not valid JSON")]
    [InlineData("""{"a":"\ud800"}""", "unpaired surrogate")]
    public void Invalid_meta_JSON_is_rejected_with_the_reason(string json, string fault) =>
        Assert.Contains(fault, Assert.Throws<InvalidMetaException>(() => Metas.Parse(json)).Message, StringComparison.OrdinalIgnoreCase);

    [Fact]
    public void A_value_that_cannot_become_a_meta_is_rejected_with_the_reason()
    {
        var cyclic = new List<object>();
        cyclic.Add(cyclic);

        Assert.Contains("not Array", Assert.Throws<InvalidMetaException>(() => Metas.From(new[] { 1 })).Message, StringComparison.Ordinal);
        Assert.Contains(
            "not Null",
            Assert.Throws<InvalidMetaException>(() => Metas.From<RoomMeta?>(null)).Message,
            StringComparison.Ordinal
        );
        Assert.Contains("cycle", Assert.Throws<InvalidMetaException>(() => Metas.From(new { cyclic })).Message, StringComparison.Ordinal);
        Assert.Contains(
            "IntPtr",
            Assert.Throws<InvalidMetaException>(() => Metas.From(new { handle = (nint)1 })).Message,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "surrogate",
            Assert.Throws<InvalidMetaException>(() => Metas.Parse("{\"a\":\"\ud800\"}")).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task An_invalid_meta_error_has_the_value_the_rules_and_the_parameter_name()
    {
        var parsed = Assert.Throws<InvalidMetaException>(() => Metas.Parse("[1]"));
        Assert.Equal(("[1]", "a meta must be a JSON object, not Array", "json"), (parsed.Value, parsed.Fault, parsed.Option));
        Assert.Equal(
            "Invalid meta [1]: a meta must be a JSON object, not Array. "
                + "Expected a JSON object of at most 32 levels without duplicate members, phx_ref or phx_ref_prev (option: json). "
                + """Pass an object, such as {"status":"away"}.""",
            parsed.Message
        );
        Assert.Equal("meta", Assert.Throws<InvalidMetaException>(() => Metas.Parse("[1]"u8)).Option);
        Assert.Equal("value", Assert.Throws<InvalidMetaException>(() => Metas.From(1)).Option);
        var tracked = await Assert.ThrowsAsync<InvalidMetaException>(() => _tracker.TrackAsync(_topic, "alice", _owner, new[] { 1, 2 }));
        Assert.Equal(("[1,2]", "meta"), (tracked.Value, tracked.Option));
        var unserializable = Assert.Throws<InvalidMetaException>(() => Metas.From((nint)1));
        Assert.Equal("a value of System.IntPtr", unserializable.Value);
        Assert.Empty(_tracker.List(_topic));
    }

    /// <summary>A game loop does not await its calls, and a synchronous exception would end it.</summary>
    [Fact]
    public async Task An_invalid_meta_fails_the_task_instead_of_throwing()
    {
        var invalid = new { X = float.NaN };
        Task[] calls =
        [
            _tracker.TrackAsync(_topic, "ann", _owner, invalid),
            _tracker.TrackOrUpdateAsync(_topic, "ann", _owner, invalid),
            _tracker.UpdateAsync(_topic, "ann", _owner, invalid),
        ];

        foreach (var call in calls)
        {
            Assert.Equal("meta", (await Assert.ThrowsAsync<InvalidMetaException>(() => call)).Option);
        }
    }

    [Theory]
    [InlineData(100, 100)]
    [InlineData(101, 101)]
    [InlineData(1_000_000, 101)]
    public void The_error_for_a_long_meta_shows_only_its_beginning(int characters, int shown)
    {
        var json = "[\"" + new string('ä', characters - 4) + "\"]";

        foreach (
            var rejected in new[]
            {
                Assert.Throws<InvalidMetaException>(() => Metas.Parse(json)),
                Assert.Throws<InvalidMetaException>(() => Metas.Parse(Encoding.UTF8.GetBytes(json))),
            }
        )
        {
            Assert.Equal(shown, rejected.Value.Length);
            Assert.StartsWith(rejected.Value.TrimEnd('…'), json, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Truncating_a_meta_for_an_error_does_not_split_a_surrogate_pair()
    {
        var rejected = Assert.Throws<InvalidMetaException>(() => Metas.Parse("[" + string.Concat(Enumerable.Repeat("😀", 60)) + "]"));

        Assert.Equal("[" + string.Concat(Enumerable.Repeat("😀", 49)) + "…", rejected.Value);
    }

    [Theory]
    [InlineData("-00:00:01")]
    [InlineData("00:00:00")]
    [InlineData("00:00:00.9990000")]
    [InlineData("1.00:00:00.0010000")]
    public void A_lease_outside_its_range_names_value_and_range(string duration)
    {
        var rejected = Assert.Throws<LimitExceededException>(() => Owner.Lease(TimeSpan.Parse(duration, CultureInfo.InvariantCulture)));

        Assert.Equal($"Invalid lease: {duration}. Expected 00:00:01 to 1.00:00:00 (option: duration).", rejected.Message);
    }

    [Theory]
    [InlineData("-00:00:00.0010000")]
    [InlineData("1.00:00:00.0010000")]
    public async Task A_leave_grace_outside_its_range_names_value_and_range(string grace)
    {
        var rejected = await Assert.ThrowsAsync<LimitExceededException>(() =>
            _tracker.TrackAsync(_topic, "alice", _owner, leaveGrace: TimeSpan.Parse(grace, CultureInfo.InvariantCulture))
        );

        Assert.Equal($"Invalid leave-grace: {grace}. Expected 00:00:00 to 1.00:00:00 (option: presence.leave-grace).", rejected.Message);
        Assert.Empty(_tracker.List(_topic));
    }

    [Fact]
    public async Task Null_arguments_throw_ArgumentNullException()
    {
        await Assert.ThrowsAsync<ArgumentNullException>(() => _tracker.TrackAsync(null!, "k", _owner));
        await Assert.ThrowsAsync<ArgumentNullException>(() => _tracker.TrackAsync(_topic, null!, _owner));
        await Assert.ThrowsAsync<ArgumentNullException>(() => _tracker.TrackAsync(_topic, "k", null!));
        await Assert.ThrowsAsync<ArgumentNullException>(() => _tracker.UpdateAsync(_topic, "k", _owner, (Meta)null!));
        await Assert.ThrowsAsync<ArgumentNullException>(() => _tracker.UntrackAsync(null!));
        await Assert.ThrowsAsync<ArgumentNullException>(() => _tracker.SubscribeAsync(null!));
        Assert.Throws<ArgumentNullException>(() => _tracker.List(null!));
        Assert.Throws<ArgumentNullException>(() => _tracker.Topics(null!));
        Assert.Throws<ArgumentNullException>(() => _tracker.TopicsOf(null!));
        Assert.Throws<ArgumentNullException>(() => _tracker.IsOnline((string)null!));
        Assert.Throws<ArgumentNullException>(() => _tracker.ConnectionLost(null!));
        Assert.Throws<ArgumentNullException>(() => Owner.Actor(null!));
        Assert.Throws<ArgumentNullException>(() => Owner.Connection(null!));
        Assert.Throws<ArgumentNullException>(() => Owner.Lease(TimeSpan.FromSeconds(30), null!));
    }

    [Fact]
    public async Task A_remote_actor_is_rejected_as_an_owner_with_advice_to_use_a_lease()
    {
        await using var other = PresenceNode.Start(new PresenceTrackerOptions { NodePort = 0 });
        var remote = ((ExtendedActorSystem)other.System).Provider.ResolveActorRef(
            $"akka.tcp://presence@{_tracker.Self.Address}/system/presence"
        );

        var rejected = Assert.Throws<RemoteOwnerException>(() => Owner.Actor(remote));

        Assert.Same(remote, rejected.Actor);
        Assert.Contains("Owner.Lease", rejected.Message, StringComparison.Ordinal);
        Assert.Contains(remote.Path.ToString(), rejected.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_unwatchable_actor_is_rejected_as_an_owner()
    {
        Assert.Throws<UnwatchableActorException>(() => Owner.Actor(ActorRefs.Nobody));
        using var system = ActorSystem.Create("dead-letters");
        Assert.Throws<UnwatchableActorException>(() => Owner.Actor(system.DeadLetters));
    }

    [Theory]
    [InlineData(false, "NodeHost, NodePort")]
    [InlineData(true, "akka.remote.dot-netty.tcp.hostname, akka.remote.dot-netty.tcp.port")]
    public void A_port_in_use_is_reported_with_the_options_that_set_it(bool isInHocon, string options)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var port = ((IPEndPoint)listener.LocalEndpoint).Port;

        var rejected = Assert.Throws<NodeStartException>(() =>
            PresenceNode.Start(
                isInHocon ? new() { NodePort = 0, Hocon = $"akka.remote.dot-netty.tcp.port = {port}" } : new() { NodePort = port }
            )
        );

        Assert.Equal($"Failed to listen on 127.0.0.1:{port} (options: {options}): the port is already in use", rejected.Message);
        Assert.Equal(($"127.0.0.1:{port}", options, "the port is already in use"), (rejected.Value, rejected.Option, rejected.Fault));
    }

    [Fact]
    public void A_node_that_would_advertise_all_interfaces_fails_and_releases_its_port()
    {
        var port = FreePorts.Take();

        var rejected = Assert.Throws<PresenceConfigurationException>(() =>
            PresenceNode.Start(
                new PresenceTrackerOptions { NodePort = port, Hocon = "akka.remote.dot-netty.tcp.public-hostname = 0.0.0.0" }
            )
        );

        Assert.Equal(
            ("akka.remote.dot-netty.tcp.public-hostname", "0.0.0.0"),
            (Assert.Single(rejected.Faults).Key, Assert.Single(rejected.Faults).Value)
        );
        using var listener = new TcpListener(IPAddress.Loopback, port);
        listener.Start();
    }

    [Fact]
    public void A_listen_address_of_another_machine_is_reported()
    {
        // A documentation address: no machine has it.
        var rejected = Assert.Throws<NodeStartException>(() =>
            PresenceNode.Start(
                new PresenceTrackerOptions
                {
                    NodeHost = "192.0.2.1",
                    NodePort = 0,
                    AllowNodesWithoutToken = true,
                }
            )
        );

        Assert.StartsWith("Failed to listen on 192.0.2.1:0 (options: NodeHost, NodePort): ", rejected.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("nowhere")]
    [InlineData("a:0")]
    [InlineData("a\"b:1")]
    public void An_invalid_seed_is_reported(string seed) =>
        Assert.StartsWith(
            $"presence.seeds = {seed}: ",
            Assert.Single(FaultsOf(new() { NodePort = 0, Seeds = { "good:1", seed } })).ToString(),
            StringComparison.Ordinal
        );

    [Fact]
    public void Port_and_configuration_errors_are_both_PresenceExceptions()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();

        foreach (
            var options in (PresenceTrackerOptions[])
                [new() { NodePort = ((IPEndPoint)taken.LocalEndpoint).Port }, new() { NodePort = 0, Seeds = { "nowhere" } }]
        )
        {
            Assert.ThrowsAny<PresenceException>(() => PresenceNode.Start(options));
        }
    }

    [Fact]
    public void Unreadable_and_invalid_settings_are_reported_by_key()
    {
        Assert.Equal(["Hocon"], KeysOf(new() { NodePort = 0, Hocon = "presence.shards = ${unknown}" }));
        Assert.Equal(["Hocon"], KeysOf(new() { NodePort = 0, Hocon = "include \"other.conf\"" }));
        Assert.Equal(["presence.shards"], KeysOf(new() { NodePort = 0, Hocon = "presence.shards = 0" }));
        Assert.Equal(["akka.remote.dot-netty.tcp.port", "akka.remote.dot-netty.tcp.public-port"], KeysOf(new() { NodePort = 65536 }));
        Assert.Equal(["presence.cluster-name"], KeysOf(new() { NodePort = 0, ClusterName = "" }));

        static IEnumerable<string> KeysOf(PresenceTrackerOptions options) => FaultsOf(options).Select(fault => fault.Key);
    }

    private static IReadOnlyList<ConfigurationFault> FaultsOf(PresenceTrackerOptions options) =>
        Assert.Throws<PresenceConfigurationException>(() => PresenceNode.Start(options)).Faults;

    // Returns text of this many UTF-8 bytes, made of two-byte characters as far as possible.
    private static string TextOfBytes(int count) => new string('ä', count / 2) + (count % 2 == 0 ? "" : "a");

    private static Meta MetaOf(int bytes) => bytes == 2 ? Meta.Empty : Metas.Parse("{\"a\":\"" + new string('x', bytes - 8) + "\"}");
}
