namespace PresenceTracker.Benchmarks.Deployments;

/// <summary>Connects a crowd to the servers, replaces them in turn, and finally kills one. Reports progress on standard error.</summary>
internal sealed class Deployment : IAsyncDisposable
{
    private readonly HttpClient _http = new();
    private readonly Backend _backend = new();
    private readonly ProbeProcess _probes = new();
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly DeploymentPlan _plan;
    private readonly Balancer _balancer;
    private readonly MessageLedger _messages;
    private readonly Crowd _crowd;
    private volatile DeployedServer[] _servers = [];
    private volatile DeployedServer? _newestReady;

    public Deployment(DeploymentPlan plan)
    {
        (_plan, _balancer, _messages) = (plan, new(_http), new(_http));
        _crowd = new(plan.Clients, watchesOurs: plan.Host is null, _balancer, _messages);
    }

    private IEnumerable<DeployedServer> Running => _servers.Where(server => !server.IsStopping);

    public async Task<DeploymentResult> RunAsync()
    {
        var cpuPerJoin = await ConnectAsync();
        foreach (var server in _servers)
            await _probes.ConnectAsync(server);
        using var publishing = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        var published = PublishAsync(publishing);
        await MeasureAsync(() => Task.Delay(TimeSpan.FromSeconds(3)));
        Report($"before the deployment: p99 {await _probes.TakeLatencyAsync():f0} ms");

        List<Replacement> replacements = [];
        while (replacements.Count < _plan.Replacements)
            replacements.Add(await ReplaceOldestAsync());

        publishing.Dispose();
        await published;
        var (absences, messages) = (await TakeAbsencesAsync(), _messages.Count());
        Report($"{messages}");
        var failover = await KillOldestAsync();
        return new(cpuPerJoin, replacements, absences, messages, failover, _plan.TimesAbsence ? await TimeAbsenceAsync() : 0);
    }

    public ValueTask DisposeAsync()
    {
        Array.ForEach(_servers, server => server.Dispose());
        _http.Dispose();
        return _probes.DisposeAsync();
    }

    /// <returns>The CPU time per client, in milliseconds.</returns>
    private async Task<double> ConnectAsync()
    {
        await _backend.StartAsync(_balancer);
        while (_servers.Length < _plan.Servers)
            await StartServerAsync();
        Report($"connecting {_plan.Clients:n0} clients");
        var (_, cpu) = await MeasureAsync(async () =>
        {
            await _crowd.ConnectAsync(_backend.HubUrl).WaitAsync(TimeSpan.FromMinutes(5));
            await SettleAsync();
            await WaitForAsync("webhooks", () => _plan.Host is null ? 0 : _plan.Clients - _backend.ReportedOnline);
        });
        Report($"connected: {cpu.Sum() / _plan.Clients:f2} ms of CPU time per client");
        return cpu.Sum() / _plan.Clients;
    }

    private async Task<Replacement> ReplaceOldestAsync()
    {
        await _probes.ConnectAsync(await StartServerAsync());
        await _probes.TakeLatencyAsync();
        var oldest = Running.First();
        var clients = (double)_plan.Clients / _plan.Servers;
        Report($"stopping a server with {clients:n0} clients");
        var (seconds, cpu) = await MeasureAsync(async () =>
        {
            await oldest.TerminateAsync().WaitAsync(TimeSpan.FromSeconds(35));
            await WaitForAsync("rejoins", () => _crowd.Moving);
        });
        var result = new Replacement(seconds, await _probes.TakeLatencyAsync(), cpu.Sum() / clients);
        Report($"replaced in {seconds:f1} s: p99 {result.LatencyMs:f0} ms, {result.CpuMsPerRejoin:f2} ms of CPU time per rejoin");
        await SettleAsync();
        return result;
    }

    /// <summary>Waits until the rooms are correct again.</summary>
    private async Task<Failover> KillOldestAsync()
    {
        if (_plan.Servers == 1)
            await _probes.ConnectAsync(await StartServerAsync());
        await _probes.TakeLatencyAsync();
        Running.First().Kill();
        var (seconds, _) = await MeasureAsync(SettleAsync);
        var result = new Failover(seconds, await _probes.TakeLatencyAsync(), await TakeAbsencesAsync());
        Report($"recovered from kill -9 in {seconds:f1} s: p99 {result.LatencyMs:f0} ms, {result.Absences}");
        return result;
    }

    /// <summary>Kills a new Host that has only probes, which never reconnect.</summary>
    /// <returns>The seconds until another Host no longer lists them.</returns>
    private async Task<double> TimeAbsenceAsync()
    {
        var (observer, victim) = (Running.First(), await StartServerAsync());
        await _probes.ConnectAsync(victim);
        await UntilListedAsync(true);
        var began = _clock.Elapsed;
        victim.Kill();
        await UntilListedAsync(false);
        return (_clock.Elapsed - began).TotalSeconds;

        async Task UntilListedAsync(bool isListed)
        {
            using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(2));
            var (url, key) = ($"{observer.Url}/api/topics/probes:0/presences", $"{ProbeClient.KeyPrefix}{victim.Port}-");
            while ((await _http.GetStringAsync(url, timeout.Token)).Contains(key, StringComparison.Ordinal) != isListed)
                await Task.Delay(50, timeout.Token);
        }
    }

    /// <summary>Counts the users who have gone offline since the last call.</summary>
    private async Task<Absences> TakeAbsencesAsync()
    {
        // The last messages and webhooks need time to arrive.
        await Task.Delay(TimeSpan.FromSeconds(2));
        var absences = new Absences(_crowd.ShownOffline, _backend.ReportedGone);
        _crowd.ForgetOffline();
        _backend.ForgetGone();
        return absences;
    }

    private async Task<DeployedServer> StartServerAsync()
    {
        string[] command = _plan.Host is null
            ? [typeof(Deployment).Assembly.Location, DeployedApplication.Name]
            : [_plan.Host, .. _backend.WebhookArguments];
        _servers = [.. _servers, new DeployedServer(command, Running)];
        await _balancer.AddAsync(_servers[^1]);
        return _newestReady = _servers[^1];
    }

    private async Task PublishAsync(PeriodicTimer timer)
    {
        while (await timer.WaitForNextTickAsync())
            await _messages.PublishAsync(_newestReady!);
    }

    private async Task<(double Seconds, List<double> CpuMs)> MeasureAsync(Func<Task> step)
    {
        var (servers, began, own) = (Running.ToArray(), _clock.Elapsed, Environment.CpuUsage.TotalTime);
        var before = Array.ConvertAll(servers, server => server.SampleCpuTime());
        await step();
        var used = servers.Select((server, index) => Math.Round((server.SampleCpuTime() - before[index]).TotalMilliseconds)).ToList();
        Report(
            $"CPU time: servers {string.Join(" + ", used)} ms, clients {(Environment.CpuUsage.TotalTime - own).TotalMilliseconds:f0} ms"
        );
        return ((_clock.Elapsed - began).TotalSeconds, used);
    }

    private Task SettleAsync() => WaitForAsync("clients and rooms", () => _crowd.Unsettled);

    private async Task WaitForAsync(string what, Func<int> countMissing)
    {
        for (var poll = 1; countMissing() is > 0 and var missing; poll++)
        {
            if (poll > 120)
                throw new TimeoutException($"Still waiting for {missing} {what} after a minute.");
            if (poll % 6 == 0)
                Report($"waiting for {missing:n0} {what}");
            await Task.Delay(500);
        }
    }

    private void Report(string text) =>
        Console.Error.WriteLine(
            $"... {_clock.Elapsed.TotalSeconds:f0} s: {text} ({_crowd.ShownOffline} shown offline, {_backend.ReportedGone} reported gone)"
        );
}
