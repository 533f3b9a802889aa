namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

/// <summary>Three applications keep their clients when they lose their dictionaries.</summary>
public sealed class RoomProgramTests
{
    public static TheoryData<string> Programs => [nameof(TalkProgram), nameof(TeamProgram), nameof(LobbyProgram)];

    [Theory]
    [MemberData(nameof(Programs))]
    public async Task The_client_works_with_a_dictionary_on_one_server(string name)
    {
        await using var program = RoomProgram.Named(name);
        await program.RunWithDictionaryAsync();
    }

    [Theory]
    [MemberData(nameof(Programs))]
    public async Task The_same_client_works_with_rooms_on_one_server_without_a_backplane(string name)
    {
        await using var program = RoomProgram.Named(name);
        await program.RunWithRoomsAsync(servers: 1, addBackplane: null);
    }

    [Theory]
    [MemberData(nameof(Programs))]
    public async Task The_same_client_works_with_rooms_on_two_servers(string name)
    {
        await using var program = RoomProgram.Named(name);
        await program.RunWithRoomsAsync(servers: 2, signalR => signalR.AddPresenceBackplane());
    }
}
