using PresenceTracker.EndToEndTests.Clients;
using PresenceTracker.EndToEndTests.Host;
using PresenceTracker.Tests.Docs;

namespace PresenceTracker.EndToEndTests.Docs;

/// <summary>Runs the code of the guide to online and offline members with Node.js.</summary>
public sealed class ChannelMembersGuideTests
{
    // 30 clients come and go while an observer loads 40 members. Its page of online users is too short for all of them.
    private const string Script = """
        import assert from "node:assert/strict";
        import { watchMembers } from "./members.mjs";

        const { Presence, PresenceClient } = await import(process.argv[2]);
        const connect = () => PresenceClient.connect(process.argv[3]);
        const members = Array.from({ length: 40 }, (_, index) => ({ id: `id${99 - index}`, name: `Member ${10 + index}` }));
        const users = members.slice(0, 30).map(member => ({ ...member, room: new Presence(connect(), "channel"), isOnline: false }));
        const fail = error => { console.error(error); process.exit(1); };

        let [loaded, shown, onRender] = [0, { online: [], offline: [] }, () => {}];
        const list = watchMembers(connect(), "channel", {
          limit: 5,
          onError: fail,
          async loadPage(after) {
            const start = members.indexOf(after) + 1;
            return members.slice(start, start + 10);
          },
          render(content) {
            const ids = [...content.online.map(user => user.key), ...content.offline.map(member => member.id)];
            if (new Set(ids).size < ids.length) fail(`A member is listed twice: ${ids}`);
            if (members.slice(0, loaded).some(({ id }) => !ids.includes(id))) fail(`A member is skipped: ${ids}`);
            shown = content;
            onRender();
          },
        });

        for (const step of [1, 2, 3, 4]) {
          assert.ok(await list.loadMore());
          loaded += 10;
          await Promise.all(users.filter((_, index) => index % step === 0).map(user =>
            (user.isOnline = !user.isOnline) ? user.room.track(user.id, { name: user.name }) : user.room.leave()));
        }

        assert.ok(!await list.loadMore());
        const online = users.filter(user => user.isOnline).map(user => user.id);
        const withTime = users.filter(user => !user.isOnline).map(user => user.id);
        await new Promise(resolve => (onRender = () =>
          `${shown.online.map(user => user.key)}` === `${online}` &&
          `${shown.offline.filter(member => member.lastSeen).map(member => member.id)}` === `${withTime}` && resolve())());
        list.close();
        console.log(`${shown.online.length} online, ${shown.offline.length} offline, ${withTime.length} with a time`);
        """;

    [NodeFact]
    public Task Each_member_is_listed_once_while_users_come_and_go_with_ICU() => RunAsync(usesIcu: true);

    [NodeFact]
    public Task Each_member_is_listed_once_while_users_come_and_go_without_ICU() => RunAsync(usesIcu: false);

    private static async Task RunAsync(bool usesIcu)
    {
        await JavaScriptClient.BuiltAsync();
        using var folder = new TestFolder();
        folder.Write("members.mjs", Example.InGuide("channel-members.md").Single(example => example.Language == "js").Text);
        await using var host = await NameSearchTests.Hosts.StartAsync(usesIcu);
        var client = new Uri(Path.Combine(JavaScriptClient.Folder, "dist", "index.js")).AbsoluteUri;

        await using var node = new ConsoleProcess("node", folder.Write("main.mjs", Script), client, $"{host.Hub}");

        await node.PrintsAsync("17 online, 23 offline, 13 with a time");
    }
}
