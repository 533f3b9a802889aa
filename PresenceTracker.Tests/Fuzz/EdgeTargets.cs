using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;
using PresenceTracker.Discovery;
using PresenceTracker.SignalR.Http.Bulk;
using PresenceTracker.SignalR.Http.Input;
using PresenceTracker.SignalR.Http.Routing;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Socket;

namespace PresenceTracker.Tests.Fuzz;

/// <summary>
/// The fuzz targets for our parsers of client requests and multicast datagrams. Kestrel's and SignalR's parsers are not included.
/// </summary>
internal sealed class EdgeTargets
{
    // Kestrel's limit for the request line.
    private const int RequestLineBytesMax = 8 * 1024;

    // The most that is in memory for one request: its request line, 32 KiB of headers, and one line of the body.
    private const int ItemBytesMax = 16 * 1024;
    private const int RequestBytesMax = RequestLineBytesMax + (32 * 1024) + ItemBytesMax;

    // SignalR's default message size limit.
    private const int HubMessageBytesMax = 32 * 1024;

    // What ASP.NET Core allocates for an HttpContext and an error response.
    private const int AspNetBytes = 64 * 1024;

    private static readonly ImmutableArray<byte[]> Json = Texts(
        "{}",
        """{"name":"Zoë","at":[1,2.5,null],"on":true}""",
        """{"a":{"b":{"c":[[],{}]}},"n":-1.5e+300,"s":"\u00e9\n\\"}""",
        """{"x":"😀","__proto__":{"y":1},"constructor":null}""",
        "{\"long\":\"" + new string('m', 4_000) + "\"}",
        """{"topic":"room:1","key":"user 7","meta":{"name":"Zoë"}}""",
        """{"key":"k","topic":"t"}""",
        string.Concat(Enumerable.Repeat("{\"a\":", 31)) + "{}" + new string('}', 31),
        "{" + string.Join(',', Enumerable.Range(0, 300).Select(i => $"\"m{i}\":{i}")) + "}"
    );

    private static readonly ImmutableArray<byte[]> Frames = Texts(
            """["1","2","room:1","phx_join",{"key":"k","meta":{"name":"Zoë"}}]""",
            """[null,"9","phoenix","heartbeat",{}]""",
            """["1","2","realtime:r","phx_join",{"config":{"presence":{"key":"k"}},"access_token":"t"}]""",
            """["1",null,"realtime:r","presence",{"type":"presence","event":"track","payload":{"a":[1,{}]}}]""",
            """{"topic":"room:1","event":"presence_update","payload":{"meta":{"s":"\u00e9"}},"ref":"3","join_ref":"1"}"""
        )
        .AddRange(Json.AsSpan());

    private static readonly ByteMutator JsonBytes = new([
        [0xFF],
        [0xC3],
        [0xED, 0xA0, 0x80],
        [0xF4, 0x90, 0x80, 0x80],
        .. Texts(
            "{",
            "}",
            "[",
            "]",
            ",",
            ":",
            "\"",
            "\\",
            "\n",
            "\r\n",
            "\0",
            " ",
            "null",
            "true",
            "1e99999",
            "1e999999999999",
            "-0",
            "0.1E-7",
            "\"phx_ref\":1,",
            "\"phx_ref_prev\":1,",
            "\"a\":1,\"a\":2,",
            "\\ud800",
            "\\udc00",
            "\\u0000",
            "\\u005f",
            "//",
            "/*",
            "NaN",
            "\"meta\":",
            "\"topic\":",
            "\"key\":",
            new string('[', 100),
            string.Concat(Enumerable.Repeat("{\"a\":", 40)),
            new string('x', 5_000),
            "\uFEFF"
        ),
    ]);

    private static readonly ImmutableArray<byte[]> Paths = Texts(
        "/api/topics/room%2F1/presences/user%207?lease=30s&owner=http",
        "/api/topics/-/count?topic=a%25",
        "/api/keys/-?key=..",
        "/api/topics/../presences",
        "/api/presences?lease=1m",
        "http://h/api/topics/%F0%9F%98%80/events",
        "/api/topics//presences/",
        "*",
        "/API/Topics/%2e%2e"
    );

    private static readonly ByteMutator PathBytes = new(
        Texts(
            "%",
            "%2",
            "%2F",
            "%252F",
            "%00",
            "%C3",
            "%ED%A0%80",
            "/",
            "?",
            "#",
            "..",
            "-",
            "://",
            "topic=",
            "key=",
            "&",
            "%zz",
            "%+1",
            "api/topics/",
            "\u00e9",
            new string('a', 3_000)
        )
    );

    private static readonly SharedToken Token = new("a secret of the cluster");

    private static readonly ImmutableArray<byte[]> Beacons =
    [
        Beacon.Write("presence", "127.0.0.1:4053", token: null),
        Beacon.Write("presence", "a.example:65535", Token),
        Beacon.Write("other", "[::1]:1", Token),
        Beacon.Write(new string('c', 255), new string('h', 249) + ":65535", Token),
    ];

    private static readonly ByteMutator BeaconBytes = new([
        .. Texts("PTrk", "presence", "\u0008presence", ":4053", "a b:1", "\u0001"),
        [0],
        [0xFF],
        [0xC3],
    ]);

    private static readonly ImmutableArray<byte[]> Leases = Texts("30s", "5m", "1h", "86400s", "24h", "1441m", "0s", "99999s");

    private static readonly ByteMutator LeaseBytes = new(
        Texts("s", "m", "h", "-", "+", " ", "0", "9999999999", "\u0663", "1e3", "\0", ":", new string('x', 300))
    );

    private static readonly Owner LeaseOf30s = Owner.Lease(TimeSpan.FromSeconds(30));

    private static readonly PresenceSettings Settings = new PresenceTrackerOptions().Read().Settings;

    private readonly ServiceProvider _services = new ServiceCollection().AddLogging().BuildServiceProvider();

    public EdgeTargets() =>
        All = [
            new("meta", 2 * RequestBytesMax, prng => Mutated(prng, Json, JsonBytes, WireLimits.MetaBytesMax), DecodeMeta),
            new("hub's meta", 2 * HubMessageBytesMax, prng => Mutated(prng, Json, JsonBytes, HubMessageBytesMax), DecodeHubMeta),
            new("JSON lines", 2 * RequestBytesMax, Lines, DecodeLines),
            new("name in a path", 2 * RequestBytesMax, prng => Mutated(prng, Paths, PathBytes, RequestLineBytesMax), DecodeName),
            new("path", AspNetBytes + (2 * RequestBytesMax), prng => Mutated(prng, Paths, PathBytes, RequestLineBytesMax), DecodePath),
            new(
                "socket, version 1",
                2 * SocketConnection.FrameBytesMax,
                prng => Mutated(prng, Frames, JsonBytes, SocketConnection.FrameBytesMax),
                bytes => DecodeFrame(bytes, SocketVersion.V1)
            ),
            new(
                "socket, version 2",
                2 * SocketConnection.FrameBytesMax,
                prng => Mutated(prng, Frames, JsonBytes, SocketConnection.FrameBytesMax),
                bytes => DecodeFrame(bytes, SocketVersion.V2)
            ),
            new(
                "beacon, with and without a token",
                4 * Beacon.BytesMax,
                prng => Mutated(prng, Beacons, BeaconBytes, 2 * Beacon.BytesMax),
                DecodeBeacon
            ),
            new("lease", 2 * RequestBytesMax, prng => Mutated(prng, Leases, LeaseBytes, RequestLineBytesMax), DecodeLease),
        ];

    public ImmutableArray<FuzzTarget> All { get; }

    private static ImmutableArray<byte[]> Texts(params string[] texts) => [.. texts.Select(Encoding.UTF8.GetBytes)];

    private static byte[] Mutated(Prng prng, ImmutableArray<byte[]> corpus, ByteMutator mutator, int bytesMax)
    {
        if (prng.Next(16) == 0)
        {
            return ByteMutator.Random(prng, prng.Next(100));
        }

        var bytes = corpus[prng.Next(corpus.Length)];
        for (var mutations = prng.Next(4); mutations >= 0; mutations--)
        {
            bytes = mutator.Mutate(prng, bytes, corpus[prng.Next(corpus.Length)]);
        }

        return bytes.Length <= bytesMax ? bytes : bytes[..bytesMax];
    }

    // The whole body is limited to the size of one line, because the allocation budget assumes one line.
    private static byte[] Lines(Prng prng)
    {
        List<byte> body = [];
        for (var lines = prng.Next(4); lines >= 0; lines--)
        {
            body.AddRange(Mutated(prng, Json, JsonBytes, ItemBytesMax / 4));
            body.AddRange(
                prng.Next(3) switch
                {
                    0 => "\n"u8,
                    1 => "\r\n"u8,
                    _ => "\n\n"u8,
                }
            );
        }

        return [.. body.Take(ItemBytesMax)];
    }

    private static void DecodeBeacon(byte[] bytes)
    {
        foreach (var token in (SharedToken?[])[null, Token])
        {
            var (address, fault) = Beacon.Read(bytes, "presence"u8, token);
            Assert.True(address is null ? fault is not null : fault is null && NodeAddress.IsValid(address));
        }
    }

    // An accepted meta must not throw when it is compared later.
    private static void DecodeMeta(byte[] bytes) =>
        FuzzRun.AcceptOrReject<InvalidMetaException>(() =>
            Assert.True(Metas.Parse(bytes).StructurallyEquals(Metas.Parse([.. bytes, (byte)' '])))
        );

    private static void DecodeHubMeta(byte[] bytes)
    {
        JsonElement argument;
        try
        {
            argument = JsonElement.Parse(bytes);
        }
        catch (JsonException)
        {
            // SignalR rejects invalid JSON before it calls the hub.
            return;
        }

        FuzzRun.AcceptOrReject<InvalidMetaException>(() => PresenceHub.MetaOf(argument));
    }

    private static void DecodeFrame(byte[] bytes, SocketVersion version)
    {
        _ = SocketFrame.FromBinary(bytes, isTruncated: false);
        _ = SocketFrame.FromBinary(bytes, isTruncated: true);
        _ = SocketFrame.FromTruncated(bytes);
        if (SocketFrame.Parse(bytes, version) is not { IsUnreadable: false } frame)
        {
            // The server would close the connection or ignore the frame.
            return;
        }

        FuzzRun.AcceptOrReject<PresenceException>(() =>
        {
            _ = SocketJoin.Of(frame.Topic, frame.Payload);
            _ = SocketJoin.TextIn(frame.Payload, "event");
            _ = SocketJoin.MetaIn(frame.Payload, "payload");
        });
    }

    private static void DecodeLines(byte[] bytes)
    {
        var read = ReadItemsAsync(bytes);
        Assert.True(read.IsCompleted);
        var lines = read.GetAwaiter().GetResult();
        Assert.Equal(lines.Order(), lines);
        Assert.All(lines, line => Assert.InRange(line, 1, bytes.Count((byte)'\n') + 1));
    }

    private static async Task<List<int>> ReadItemsAsync(byte[] bytes)
    {
        List<int> lines = [];
        using var body = new MemoryStream(bytes);
        try
        {
            await foreach (var item in JsonItems.ReadAsync(body, CancellationToken.None))
            {
                lines.Add(item.Line);
                FuzzRun.AcceptOrReject<PresenceException>(() => PresenceLine.Parse(item.Value, LeaseOf30s, Settings));
            }
        }
        catch (Exception refused) when (JsonItems.IsBodyError(refused))
        {
            // These are the expected rejections.
        }

        return lines;
    }

    private static void DecodeName(byte[] bytes) => PathName.TryParse(Encoding.Latin1.GetString(bytes), out _);

    private static void DecodeLease(byte[] bytes)
    {
        var text = Encoding.Latin1.GetString(bytes);
        FuzzRun.AcceptOrReject<PresenceException>(() => QueryParameters.ParseLease(text, text));
    }

    private void DecodePath(byte[] bytes)
    {
        // Kestrel allows only these characters in a request target.
        var target = new string([.. bytes.Select(octet => (char)(octet & 0x7F)).Where(letter => letter > ' ')]);
        var context = new DefaultHttpContext { RequestServices = _services };
        context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget = target;
        var query = target.IndexOf('?', StringComparison.Ordinal);
        context.Request.QueryString = query < 0 ? default : new QueryString(target[query..]);
        var api = new RouteEndpoint(Next, RoutePatternFactory.Parse("/api"), order: 0, new(PathNamesPolicy.Metadata), displayName: null);
        var handled = new PathNamesMiddleware(Next, new DefaultEndpointDataSource(api)).InvokeAsync(context);
        Assert.True(handled.IsCompleted);
        handled.GetAwaiter().GetResult();

        static Task Next(HttpContext context)
        {
            // Only a topic and a key can be dot segments.
            Assert.InRange(context.Request.Path.Value!.Split('/').Count(segment => segment is "." or ".."), 0, 2);
            var values = new RouteValueDictionary { ["topic"] = "-", ["key"] = "-" };
            if (PathNamesPolicy.ReadNames(context, RoutePatternFactory.Parse("/api/topics/{topic}/presences/{key}"), values) is null)
            {
                Assert.All(values.Values, name => Assert.True(PathName.TryParse((string?)name, out _)));
            }

            return Task.CompletedTask;
        }
    }
}
