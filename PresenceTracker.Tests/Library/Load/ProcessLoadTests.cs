using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Load;

namespace PresenceTracker.Tests.Library.Load;

public sealed class ProcessLoadTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly List<LoadSample> _samples = [];
    private readonly FakeRuntime _runtime;

    public ProcessLoadTests()
    {
        _runtime = new FakeRuntime(_time);
        _runtime.Load.Sampled += _samples.Add;
        _runtime.Load.MeasuringPresences += () => OwnBytes ?? _runtime.LiveBytes;
        Assert.True(_runtime.Load.TryAdmitAsync().IsCompleted);
    }

    private long? OwnBytes { get; set; }

    private int UpdatesPerSecond { get; set; } = 1_000;

    private LoadSample Latest => _runtime.Load.Latest;

    [Fact]
    public void Waits_below_150_ms_and_single_longer_ones_shed_nothing()
    {
        Run(seconds: 30, delay: 0.1);
        Run(seconds: 0.25, delay: 0.2);
        Run(seconds: 30, delay: 0.1);

        Assert.Contains(_samples, sample => sample.Delay.TotalSeconds > 0.15);
        Assert.All(_samples, sample => Assert.Equal(LoadSample.Idle, sample with { Delay = TimeSpan.Zero }));
    }

    [Fact]
    public void A_short_peak_sheds_updates_without_a_warning()
    {
        Run(seconds: 3, delay: 0.2);
        Assert.Equal(4, Latest.SheddingInterval.TotalSeconds);

        Run(seconds: 8);

        Assert.Equal(LoadSample.Idle, Latest);
        Assert.DoesNotContain(_samples, sample => sample.IsOverloaded);
    }

    [Fact]
    public void Short_pauses_do_not_start_shedding_but_a_shedding_node_counts_them()
    {
        RunWithPauses(seconds: 30);
        Assert.All(_samples, sample => Assert.Equal(LoadSample.Idle, sample));

        Run(seconds: 1, delay: 0.2);
        RunWithPauses(seconds: 4);

        Assert.Equal(TimeSpan.Zero, Latest.Delay);
        Assert.InRange(Latest.SheddingInterval.TotalSeconds, 2, 4);
    }

    [Theory]
    [InlineData(0.05)]
    [InlineData(0.1)]
    [InlineData(0.15)]
    public void Shedding_after_a_spike_ends_without_a_warning_although_the_application_keeps_work_waiting(double delay)
    {
        Run(seconds: 1, delay: 0.2);
        Assert.NotEqual(TimeSpan.Zero, Latest.SheddingInterval);

        Run(seconds: 30, delay);

        Assert.Equal(TimeSpan.Zero, Latest.SheddingInterval);
        Assert.DoesNotContain(_samples, sample => sample.IsOverloaded);
    }

    [Fact]
    public void A_brief_garbage_collection_every_two_seconds_does_not_keep_a_node_shedding()
    {
        Run(seconds: 3, delay: 0.2);

        for (var collection = 0; collection < 8; collection++)
        {
            Run(seconds: 1.7);
            Pause(seconds: 0.1);
            Run(seconds: 0.2);
        }

        Assert.Equal(LoadSample.Idle, Latest);
        Assert.DoesNotContain(_samples, sample => sample.IsOverloaded);
    }

    [Fact]
    public void The_end_of_a_backlog_is_reported_when_the_pool_has_no_other_work_or_after_32_passes()
    {
        Queue<IThreadPoolWorkItem> pool = [];
        (_runtime.OnEnqueued, _runtime.QueuedWork) = (pool.Enqueue, 5);
        var reports = 0;
        Assert.True(_runtime.Load.HasBacklog);
        _runtime.Load.Backlog.WhenHandled(() => reports++);
        _runtime.Load.Backlog.WhenHandled(() => reports++);

        pool.Dequeue().Execute();
        Assert.Equal((0, 1), (reports, pool.Count));
        _runtime.QueuedWork = 0;
        pool.Dequeue().Execute();
        Assert.Equal((2, 0), (reports, pool.Count));

        _runtime.QueuedWork = 5;
        _runtime.Load.Backlog.WhenHandled(() => reports++);
        for (var pass = 0; pass < 32; pass++)
            pool.Dequeue().Execute();
        Assert.Equal((3, 0), (reports, pool.Count));
    }

    [Fact]
    public void A_blocked_pool_is_noticed_before_its_probe_ends_and_excuses_30_s_of_silence()
    {
        Run(seconds: 1, delay: 40);
        Assert.Equal(3, Latest.SilenceAllowance.TotalSeconds, tolerance: 0.1);

        Run(seconds: 39);
        Assert.Equal((30, true), (Latest.SilenceAllowance.TotalSeconds, Latest.IsSlow));

        Run(seconds: 3);
        Assert.Equal(TimeSpan.Zero, Latest.SilenceAllowance);
    }

    [Fact]
    public void A_pause_of_a_few_seconds_is_a_stall_and_more_are_expected_for_30_s()
    {
        Run(seconds: 0.25);

        _time.Advance(TimeSpan.FromSeconds(3.25));
        Assert.Equal((3, 12), (_samples.Max(sample => sample.Delay.TotalSeconds), Latest.SilenceAllowance.TotalSeconds));

        Run(seconds: 29);
        Assert.Equal(LoadSample.Idle with { ExpectsPauses = true }, Latest);
        Run(seconds: 2);
        Assert.Equal(LoadSample.Idle, Latest);
    }

    [Fact]
    public void After_the_stall_of_a_peer_pauses_are_expected_but_failure_detection_is_not_delayed()
    {
        _runtime.Load.OnPeerStalled();

        Run(seconds: 29);
        Assert.All(_samples, sample => Assert.Equal(LoadSample.Idle with { ExpectsPauses = true }, sample));
        Run(seconds: 2);
        Assert.Equal(LoadSample.Idle, Latest);
    }

    [Fact]
    public void The_time_between_two_nodes_of_a_process_is_no_stall()
    {
        Run(seconds: 0.25, delay: 2);
        _samples.Clear();
        _runtime.Load.Sampled -= _samples.Add;
        Run(seconds: 3);
        _runtime.Load.Sampled += _samples.Add;

        Run(seconds: 0.25);

        Assert.Equal([LoadSample.Idle], _samples);
    }

    [Fact]
    public void A_suspension_of_the_process_is_no_stall()
    {
        Run(seconds: 0.25, delay: 0.1);
        _runtime.ReadDelay = TimeSpan.Zero;

        _time.Advance(TimeSpan.FromSeconds(20));

        Assert.All(_samples, sample => Assert.Equal(LoadSample.Idle, sample));
    }

    [Fact]
    public void Low_priority_callers_resume_one_at_a_time_but_all_after_4_s()
    {
        Run(seconds: 1, delay: 0.2);
        Queue<IThreadPoolWorkItem> pool = [];
        _runtime.OnEnqueued = pool.Enqueue;
        var callers = Enumerable.Range(0, 3).Select(_ => _runtime.Load.LowPriority.YieldAsync()).ToList();

        pool.Dequeue().Execute();
        Assert.Equal([true, false, false], callers.Select(caller => caller.IsCompleted));

        Run(seconds: 4);
        pool.Dequeue().Execute();
        Assert.Equal((true, 0, 4), (callers.TrueForAll(caller => caller.IsCompleted), pool.Count, Latest.SheddingInterval.TotalSeconds));
    }

    [Fact]
    public void Waiting_low_priority_callers_do_not_start_shedding()
    {
        _ = _runtime.Load.LowPriority.YieldAsync();

        Run(seconds: 20);

        Assert.All(_samples, sample => Assert.Equal(LoadSample.Idle, sample));
    }

    [Fact]
    public void Few_updates_that_arrive_together_after_a_stall_are_not_shed()
    {
        UpdatesPerSecond = 0;
        Run(seconds: 10.5, delay: 10);
        _runtime.Load.Updates.Count(1_000);
        UpdatesPerSecond = 100;
        Run(seconds: 5);

        Assert.All(_samples, sample => Assert.Equal(TimeSpan.Zero, sample.SheddingInterval));
    }

    [Fact]
    public void Shedding_survives_a_dip_in_the_rate_but_ends_after_the_flood_although_the_process_stays_slow()
    {
        Run(seconds: 5, delay: 0.2);
        UpdatesPerSecond = 40;

        Run(seconds: 10, delay: 0.2);
        Assert.Equal(4, Latest.SheddingInterval.TotalSeconds);
        Run(seconds: 5, delay: 0.2);
        Assert.Equal((TimeSpan.Zero, true), (Latest.SheddingInterval, Latest.IsSlow));
    }

    [Theory]
    [InlineData(9, false)]
    [InlineData(11, true)]
    public void A_node_is_full_only_if_its_own_data_exceeds_half_of_what_is_free(long own, bool isFull)
    {
        (_runtime.LiveBytes, OwnBytes) = (80 << 20, own << 20);

        Run(seconds: 0.5);

        Assert.Equal((isFull, isFull ? 1 : 0), (Latest.IsFull, _runtime.LastFullCollection));
    }

    [Fact]
    public async Task Garbage_does_not_make_a_node_full()
    {
        (_runtime.LiveBytes, _runtime.GarbageBytes) = (40 << 20, 55 << 20);

        Run(seconds: 0.25);
        var admitting = _runtime.Load.TryAdmitAsync().AsTask();
        Assert.False(admitting.IsCompleted);
        Run(seconds: 120);

        Assert.True(await admitting);
        Assert.DoesNotContain(_samples, sample => sample.IsFull);
        Assert.Equal(1, _runtime.LastFullCollection);
    }

    [Theory]
    [InlineData(200, 159, false)]
    [InlineData(200, 161, true)]
    [InlineData(8_000, 7_700, false)]
    [InlineData(8_000, 7_800, true)]
    public void A_node_keeps_a_fifth_of_its_heap_free_but_at_most_256_MB(long limit, long live, bool isFull)
    {
        (_runtime.HeapLimit, _runtime.LiveBytes) = (limit << 20, live << 20);

        Run(seconds: 0.5);

        Assert.Equal((isFull, isFull ? 1 : 0), (Latest.IsFull, _runtime.LastFullCollection));
    }

    [Theory]
    [InlineData(150, true)]
    [InlineData(167, false)]
    public async Task Connections_since_the_last_collection_make_a_newcomer_wait_for_the_next(long liveAfterwards, bool isAdmitted)
    {
        (_runtime.HeapLimit, _runtime.LiveBytes) = (200 << 20, 151 << 20);
        Run(seconds: 0.25);
        var connections = Enumerable.Range(0, 600).Select(_ => _runtime.Load.CountConnection()).ToList();

        var admitting = _runtime.Load.TryAdmitAsync().AsTask();
        Run(seconds: 0.25);
        Assert.Equal((false, 1), (admitting.IsCompleted, _runtime.LastFullCollection));
        _runtime.LiveBytes = liveAfterwards << 20;
        await Expect.UntilAsync(IsDecidedAfterOneSample, "the newcomer's result");

        Assert.Equal(isAdmitted, await admitting);
        connections.ForEach(connection => connection.Dispose());

        bool IsDecidedAfterOneSample()
        {
            Run(seconds: 0.25);
            return admitting.IsCompleted;
        }
    }

    [Fact]
    public void With_server_GC_a_node_keeps_up_to_two_fifths_of_its_heap_free()
    {
        (_runtime.HeapCount, _runtime.HeapLimit, _runtime.LiveBytes) = (8, 300 << 20, 181 << 20);

        Run(seconds: 0.5);

        Assert.True(Latest.IsFull);
    }

    [Fact]
    public async Task A_full_node_collects_once_a_minute_or_sooner_if_it_rejects_clients()
    {
        _runtime.LiveBytes = 85 << 20;
        Run(seconds: 61);
        Assert.Equal(2, _runtime.LastFullCollection);
        (_runtime.LiveBytes, _runtime.GarbageBytes) = (40 << 20, 45 << 20);

        Assert.False(await _runtime.Load.TryAdmitAsync());
        Run(seconds: 10);

        Assert.True(await _runtime.Load.TryAdmitAsync());
    }

    [Fact]
    public async Task The_real_probe_completes_repeatedly()
    {
        var sensor = new RuntimeSensor();
        using var completed = new SemaphoreSlim(0);
        for (var probe = 0; probe < 3; probe++)
        {
            sensor.ProbeSocketRead(() => completed.Release());
            Assert.True(await completed.WaitAsync(Expect.WaitTimeout));
        }
    }

    // Every other sample is 250 ms late, as after a garbage collection in a small container. No probe waits.
    private void RunWithPauses(double seconds)
    {
        for (var step = 0; step < seconds * 2; step++)
            Pause(seconds: 0.5);
    }

    private void Pause(double seconds)
    {
        _runtime.ReadDelay = TimeSpan.Zero;
        _runtime.Load.Updates.Count((int)(UpdatesPerSecond * seconds));
        _time.Advance(TimeSpan.FromSeconds(seconds));
    }

    private void Run(double seconds, double delay = 0)
    {
        _runtime.ReadDelay = TimeSpan.FromSeconds(delay);
        for (var step = 0; step < seconds * 20; step++)
        {
            _runtime.Load.Updates.Count(UpdatesPerSecond / 20);
            _time.Advance(TimeSpan.FromMilliseconds(50));
        }
    }
}
