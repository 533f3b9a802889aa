using PresenceTracker.EndToEndTests.Support.Lobbies;

namespace PresenceTracker.EndToEndTests.Upgrades;

public sealed class RoomUpgradeTests : WebServerTest
{
    private readonly List<LobbyServer> _servers = [];
    private readonly List<string> _songs = [];

    [Fact]
    public async Task Rooms_keep_their_states_seats_and_closes_through_a_rolling_upgrade_and_a_rollback()
    {
        using var release = HostFolder.OfRelease(Releases.Previous);
        using var older = new CompiledProgram(LobbyProgram.ForAnyRelease, CompilerInputs.WebUsings, release: release);
        using var current = new CompiledProgram(LobbyProgram.ForAnyRelease, CompilerInputs.WebUsings);
        await StartAsync(older);
        await StartAsync(older);
        await _servers[0].CallAsync("Add", "idle", "kept");
        await UseRoomsAsync();

        foreach (var program in new[] { current, current, older })
        {
            await StartAsync(program);
            await UseRoomsAsync();
            var replaced = _servers[0];
            _servers.RemoveAt(0);
            replaced.Process.Terminate();
            await replaced.Process.ExitedAsync();
        }

        await UseRoomsAsync();
        await UntilSongsAsync("idle", ["kept"]);
        var tooLarge = await Assert.ThrowsAsync<HubException>(() => _servers[0].CallAsync("Add", "large", new string('x', 5_000)));
        Assert.Contains("until all servers are upgraded", tooLarge.Message, StringComparison.Ordinal);
    }

    private async Task StartAsync(CompiledProgram program) =>
        _servers.Add(DisposeAfterTest(await LobbyServer.StartAsync(program, _servers)));

    private async Task UseRoomsAsync()
    {
        foreach (var server in _servers)
        {
            _songs.Add($"{_songs.Count}");
            await server.CallAsync("Add", "playlist", _songs[^1]);
            await UntilSongsAsync("playlist", _songs);

            // The JSON omits a password that is not set.
            foreach (var password in new[] { "secret", "" })
            {
                await server.CallAsync("SetPassword", "playlist", password);
                foreach (var each in _servers)
                    await LobbyServer.UntilAsync(async () => await each.CallAsync<string>("GetPassword", "playlist") == password, password);
            }

            await _servers[0].CallAsync("Add", "closed", "song");
            await UntilSongsAsync("closed", ["song"]);
            await server.CallAsync("Close", "closed");
            await UntilSongsAsync("closed", null);
        }

        var guests = _servers.Concat(_servers).Select(server => DisposeAfterTest(server.NewClient())).ToList();
        await Task.WhenAll(guests.Select(guest => guest.StartAsync()));
        for (var race = 0; race < 20; race++)
        {
            var room = $"{_songs.Count}.{race}";
            var errors = await Task.WhenAll(guests.Select(guest => Record.ExceptionAsync(() => guest.InvokeAsync("Enter", room))));
            Assert.Equal(2, errors.Count(error => error is null));
        }

        await Task.WhenAll(guests.Select(guest => guest.StopAsync()));
    }

    private async Task UntilSongsAsync(string room, IEnumerable<string>? expected)
    {
        foreach (var server in _servers)
            await LobbyServer.UntilAsync(async () => TextOf(await server.CallAsync<string[]?>("GetSongs", room)) == TextOf(expected), room);

        static string? TextOf(IEnumerable<string>? songs) => songs is null ? null : string.Join(',', songs);
    }
}
