using Microsoft.Playwright;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>
/// Pages in a quiet chat and in a busy room, which offers more than their link carries. Prints the table of slow-connections.md.
/// </summary>
public sealed class SlowLinkTests(Chromium chromium, ITestOutputHelper output) : WebServerTest, IClassFixture<Chromium>
{
    private const int BytesPerSecond = 50_000;
    private const int Seconds = 100;
    private const int StepsPerSecond = 20;
    private const int LastStep = Seconds * StepsPerSecond;
    private const int Cursors = 30;
    private const int Members = 100;

    // The busy rooms. A room's messages have its name.
    private const string Ordinary = "ordinary";
    private const string Replaceable = "replaceable";
    private const string MetaRoom = "metas";

    private const string PhoneScript = """
        async topic => {
            const { Presence, PresenceClient } = await import("/lib/presence-tracker-client/elements.js");
            const client = PresenceClient.connect("/hubs/presence"), key = `phone-${location.port}`;
            const room = new Presence(client, topic), chat = new Presence(client, "chat"), positions = new Map();
            const metas = () => Object.values(room.state).map(user => user.metas[0]).filter(meta => meta.at);
            const seen = window.seen = { lines: [], losses: 0, chatAge: 0, listAge: 0 };
            window.countAt = step => [...positions.values(), ...metas()].filter(value => value.step === step).length;
            client.addListener("disconnected", () => seen.losses++);
            room.on(topic, (position, sender) => positions.set(sender, position));
            chat.on("line", line => {
                seen.lines.push(line.step);
                seen.chatAge = Math.max(seen.chatAge, Date.now() - line.at);
            });
            setInterval(() => seen.listAge = Math.max(seen.listAge, ...metas().map(meta => Date.now() - meta.at)), 250);
            await Promise.all([room.join(key), chat.join(key)]);
        }
        """;

    private readonly List<Phone> _phones = [];

    [BrowserFact]
    public async Task A_page_on_a_slow_link_keeps_up_and_gets_every_chat_line_and_last_value()
    {
        using var folder = new TestFolder();
        string[] options = ["--hub-replaceable-messages", Replaceable];
        var cluster = DisposeAfterTest(await HostCluster.StartAsync(1, options));
        var plain = cluster.Hosts[0];
        var compressing = cluster.Launch(
            new(FreePorts.Take(), FreePorts.Take(), [plain.NodeAddress], [.. options, "--hub-compress-websockets"])
        );
        await cluster.ReadyAsync();
        await OpenPhonesAsync("direct", plain.Url, Ordinary, Replaceable, MetaRoom);

        // By default, Linux grows nginx's buffers to a size that differs from run to run.
        await OpenPhonesAsync("nginx", await StartNginxAsync(folder, plain, "sndbuf=32k"), Replaceable, MetaRoom);
        await OpenPhonesAsync("nginx, compressed", await StartNginxAsync(folder, compressing), Ordinary, Replaceable, MetaRoom);

        await SendAsync(compressing.Hub);

        var ages = await Task.WhenAll(_phones.Select(phone => phone.GreatestAgeAsync()));
        foreach (var (phone, age) in _phones.Zip(ages))
            Figures.Print(output, $"{phone.Topic}, {phone.Route}: at most {age:F1} s old");

        // The first phone has no remedy, so its delay keeps growing. Behind nginx, the delay grows until the proxy's buffers are full.
        foreach (var (phone, age) in _phones.Zip(ages).Skip(1))
        {
            Assert.InRange(age / ages[0], 0, phone.Route == "nginx" ? 0.4 : 0.2);
            await phone.AssertCompleteAsync();
        }
    }

    private async Task OpenPhonesAsync(string route, Uri server, params string[] topics)
    {
        foreach (var topic in topics)
        {
            var link = DisposeAfterTest(new Balancer(server) { ReplyBytesPerSecond = BytesPerSecond });
            var page = await chromium.NewPageAsync();
            await page.GotoAsync($"{link.Url}health/live");
            await page.EvaluateAsync(PhoneScript, topic).InTime();
            _phones.Add(new(page, route, topic));
        }
    }

    private async Task<Uri> StartNginxAsync(TestFolder folder, HostProcess host, string listenOptions = "")
    {
        var url = new Uri($"http://127.0.0.1:{FreePorts.Take()}/");
        var file = folder.Write(
            $"{url.Port}.conf",
            $$"""
            events {}
            http {
                access_log off;
                server {
                    listen {{url.Authority}} {{listenOptions}};
                    location / {
                        proxy_pass {{host.Origin}};
                        proxy_http_version 1.1;
                        proxy_set_header Upgrade $http_upgrade;
                        proxy_set_header Connection $http_connection;
                        proxy_set_header Host $http_host;
                    }
                }
            }
            """
        );
        string[] arguments = ["-e", "stderr", "-c", file, "-g", $"daemon off; master_process off; pid {file}.pid;"];
        DisposeAfterTest(new ChildProcess("nginx", "/usr/sbin/nginx", arguments));

        // nginx writes this file once it listens.
        await Expect.UntilAsync(() => File.Exists($"{file}.pid"), "nginx to start");
        return url;
    }

    private async Task SendAsync(Uri hub)
    {
        Sender[] cursors = [.. await JoinAsync(hub, Ordinary, Cursors), .. await JoinAsync(hub, Replaceable, Cursors)];
        var (members, chat) = (await JoinAsync(hub, MetaRoom, Members), (await JoinAsync(hub, "chat", 1))[0]);
        var random = new Random(1);
        var avatars = members.Select(_ => $"https://cdn.example.com/avatars/{random.GetHexString(36)}.png").ToList();
        using var pace = new PeriodicTimer(TimeSpan.FromSeconds(1.0 / StepsPerSecond));
        for (var step = 1; step <= LastStep && await pace.WaitForNextTickAsync(); step++)
        {
            var at = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
            foreach (var (connection, topic) in cursors)
                await connection.SendAsync("SendToTopic", topic, topic, new Position(random.NextDouble(), random.NextDouble(), at, step));
            foreach (var (number, (connection, topic)) in members.Index())
            {
                if (step == LastStep || (step + number) % (StepsPerSecond / 2) == 0)
                    await connection.SendAsync("Update", topic, new Profile($"Firstname Lastname {number}", avatars[number], at, step));
            }

            if (step % StepsPerSecond == 0)
                await chat.Connection.SendAsync("SendToTopic", chat.Topic, "line", new { at, step });
        }
    }

    private Task<Sender[]> JoinAsync(Uri hub, string topic, int count) =>
        Task.WhenAll(
            Enumerable
                .Range(0, count)
                .Select(async number =>
                {
                    var connection = DisposeAfterTest(new HubConnectionBuilder().WithUrl(hub).Build());
                    await connection.StartAsync().InTime();
                    await connection.InvokeAsync("TrackPresence", topic, $"{topic}{number}", new { }).InTime();
                    return new Sender(connection, topic);
                })
        );

    private sealed record Sender(HubConnection Connection, string Topic);

    private sealed record Position(double X, double Y, long At, int Step);

    private sealed record Profile(string Name, string Avatar, long At, int Step);

    private sealed record Phone(IPage Page, string Route, string Topic)
    {
        /// <returns>Seconds.</returns>
        public Task<double> GreatestAgeAsync() => Page.EvaluateAsync<double>("Math.max(seen.chatAge, seen.listAge) / 1000");

        public async Task AssertCompleteAsync()
        {
            var senders = Topic == MetaRoom ? Members : Cursors;
            var hasLastValues = $"() => countAt({LastStep}) === {senders} && seen.lines.includes({LastStep})";
            await Page.WaitForFunctionAsync(hasLastValues, options: new() { Timeout = Seconds * 1_000 });
            var lines = await Page.EvaluateAsync<int[]>("seen.lines");
            Assert.Equal(Enumerable.Range(1, Seconds).Select(second => second * StepsPerSecond), lines);
            Assert.Equal(0, await Page.EvaluateAsync<int>("seen.losses"));
        }
    }
}
