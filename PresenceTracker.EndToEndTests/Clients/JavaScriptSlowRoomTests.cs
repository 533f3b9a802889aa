using PresenceTracker.Tests.Clients.Rooms;

namespace PresenceTracker.EndToEndTests.Clients;

public sealed class JavaScriptSlowRoomTests : SlowRoomTestBase
{
    [NodeFact]
    public async Task A_slow_check_delays_no_other_room_of_the_JavaScript_client() =>
        await JavaScriptClient.RunScenarioAsync(await StartAsync(Setup.BuiltInHub), "slowRoom");

    [NodeFact]
    public async Task Fifty_joins_of_the_JavaScript_client_are_authorized_concurrently() =>
        await JavaScriptClient.RunScenarioAsync(await StartAsync(Setup.BuiltInHub), "manyRooms");
}
