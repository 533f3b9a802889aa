using Microsoft.AspNetCore.SignalR.Client;
using PresenceTracker.Benchmarks.Hubs;
using PresenceTracker.Messages;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>What an admission rule adds to an entry, and whether rooms that have ended leave anything behind.</summary>
internal sealed class LobbiesScenario : Scenario
{
    private const int TimedRooms = 200;
    private const int WarmUpRooms = 1_000;
    private const int OpenedRooms = 100_000;
    private const int OpeningClients = 90;

    public override string Name => "lobbies";

    public override string Title => "Admission rules, and rooms that have ended";

    public override string Method =>
        $"""
            {LobbyCluster.Servers} servers and their clients run in one process, over TCP. One client of each server enters each of
            {TimedRooms} rooms in turn, in a hub with a limit on seats and in one without. Each server then updates the room's state. The
            round trip is that of a node channel's message to both other nodes. After a warm-up, {OpeningClients} clients enter {OpenedRooms:n0} rooms, update their states and leave them. The idle
            timeout is {LobbyCluster.IdleSeconds} s. The heap is that of all servers. Their operation logs are limited to
            {LobbyCluster.LogSize} per shard, so that the warm-up fills them. By default, a log grows by 17 bytes with each leave from any
            topic, up to its limit of 1 MiB.
            """;

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        await using var cluster = new LobbyCluster();
        await cluster.StartAsync();
        progress("entries");
        var decisions = await MeasureDecisionsAsync(cluster);
        progress("opening rooms");
        return [.. decisions, await MeasureHeapAsync(cluster)];
    }

    private static async Task<ScenarioLine[]> MeasureDecisionsAsync(LobbyCluster cluster)
    {
        var (players, visitors) = (
            await ConnectAsync(cluster, LobbyCluster.Servers, LobbyCluster.WithRule),
            await ConnectAsync(cluster, LobbyCluster.Servers, LobbyCluster.WithoutRule)
        );
        var channels = await Task.WhenAll(cluster.Trackers.Select(tracker => tracker.OpenChannelAsync("echo")));
        var echoes = Task.WhenAll(channels[1..].Select(EchoAsync));
        await using var replies = channels[0].Messages().Where(message => message.Kind == NodeMessageKind.Content).GetAsyncEnumerator();
        var (withRule, withoutRule, roundTrips) = (new LatencyHistogram(), new LatencyHistogram(), new LatencyHistogram());
        var updates = new LatencyHistogram();
        for (var number = -WarmUpRooms; number < TimedRooms; number++)
        {
            var room = $"{number}";
            for (var server = 0; server < LobbyCluster.Servers; server++)
            {
                await TimeAsync(withRule, () => players[server].InvokeAsync("Enter", room));
                await TimeAsync(withoutRule, () => visitors[server].InvokeAsync("Enter", room));
                await TimeAsync(updates, () => cluster.IncrementAsync(server, room));
                await TimeAsync(roundTrips, RoundTripAsync);
            }

            await Task.WhenAll(players.Concat(visitors).Select(client => client.InvokeAsync("Leave", room)));

            async Task TimeAsync(LatencyHistogram times, Func<Task> call)
            {
                // Lets the previous call's work on the other servers end.
                await Task.Delay(number < 0 ? 0 : 3);
                var began = Stopwatch.GetTimestamp();
                await call();
                if (number >= 0)
                    times.Record(Stopwatch.GetElapsedTime(began));
            }
        }

        await Task.WhenAll(channels.Select(channel => channel.DisposeAsync().AsTask()));
        await echoes;
        var (ours, plain, roundTrip) = (withRule.Quantile(0.5), withoutRule.Quantile(0.5), roundTrips.Quantile(0.5));
        var update = updates.Quantile(0.5);
        return
        [
            new(
                "update of a state, median",
                " ms",
                update,
                [new("round trip", roundTrip)],
                [Target.AtMost("round trips", update / roundTrip, 2)]
            ),
            new(
                "entry with a rule, median",
                " ms",
                ours,
                [new("without a rule", plain), new("round trip", roundTrip)],
                [Target.AtMost("round trips more", (ours - plain) / roundTrip, 2)]
            ),
        ];

        async Task RoundTripAsync()
        {
            await channels[0].SendAsync(new byte[32]);
            for (var peer = 1; peer < channels.Length; peer++)
                await replies.MoveNextAsync();
        }
    }

    private static async Task EchoAsync(NodeChannel channel)
    {
        await foreach (var message in channel.Messages().Where(message => message.Kind == NodeMessageKind.Content))
            await channel.SendAsync(message.Content, message.From);
    }

    private static async Task<ScenarioLine> MeasureHeapAsync(LobbyCluster cluster)
    {
        var clients = await ConnectAsync(cluster, OpeningClients, LobbyCluster.WithRule);

        // Buffers and pools grow with the rate of calls, and not with the number of rooms.
        await OpenRoomsAsync("warm-up", 3 * WarmUpRooms);
        var before = await HeapOnceEndedAsync();
        await OpenRoomsAsync("table", OpenedRooms);
        var open = (Rooms: cluster.RoomCount, Megabytes: HeapMegabytes());
        var after = await HeapOnceEndedAsync();
        return new(
            $"heap after {OpenedRooms:n0} rooms have ended",
            " MB",
            after,
            [new("before", before), new($"with {open.Rooms:n0} rooms", open.Megabytes)],
            [Target.AtMost("of the heap before", after / before, 1.01)]
        );

        Task OpenRoomsAsync(string prefix, int count) =>
            Task.WhenAll(
                clients.Select(
                    async (client, first) =>
                    {
                        for (var number = first; number < count; number += clients.Length)
                            await client.InvokeAsync("OpenAndLeave", $"{prefix} {number}");
                    }
                )
            );

        async Task<double> HeapOnceEndedAsync()
        {
            using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(5 * LobbyCluster.IdleSeconds));
            while (cluster.Trackers.Any(tracker => !tracker.RoomStates.All.IsEmpty))
                await Task.Delay(100, deadline.Token);

            // The sweep that has removed the last room may still be running.
            await Task.Delay(TimeSpan.FromSeconds(1));
            return HeapMegabytes();
        }

        static double HeapMegabytes() => GC.GetTotalMemory(forceFullCollection: true) / 1e6;
    }

    private static async Task<HubConnection[]> ConnectAsync(LobbyCluster cluster, int count, string path)
    {
        var clients = new HubConnection[count];
        for (var number = 0; number < count; number++)
            clients[number] = await cluster.ConnectAsync(number, path);
        return clients;
    }
}
