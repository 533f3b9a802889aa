using System.IO.Compression;

namespace PresenceTracker.Tests.Host.Api;

/// <summary>Bulk requests in the layouts and encodings that real tools produce. Each is accepted, or rejected with the cause.</summary>
[Collection(SharedHostCollection.Name)]
public sealed class BodyFormTests(SharedHost host)
{
    private const string Ann = """{"topic":"ROOM","key":"ann","meta":{"name":"Änn 😀"}}""";
    private const string Ben = """{"topic":"ROOM","key":"ben"}""";
    private const string Lines = Ann + "\n" + Ben + "\n";
    private const string Array = "[\n  " + Ann + ",\n  " + Ben + "\n]\n";

    private const string Pretty = """
        {
          "topic": "ROOM",
          "key": "ann",
          "meta": {
            "name": "Änn 😀"
          }
        }
        {
          "topic": "ROOM",
          "key": "ben",
          "meta": {}
        }
        """;

    private static readonly UnicodeEncoding Utf16 = new(bigEndian: false, byteOrderMark: true);
    private static readonly UnicodeEncoding Utf16BigEndian = new(bigEndian: true, byteOrderMark: true);
    private static readonly UTF8Encoding Utf8WithBom = new(encoderShouldEmitUTF8Identifier: true);

    private static readonly Dictionary<string, byte[]> Forms = new()
    {
        ["lines"] = Utf8(Lines),
        ["lines without a break at the end"] = Utf8(Lines.TrimEnd()),
        ["CRLF lines"] = Utf8(Lines.Replace("\n", "\r\n", StringComparison.Ordinal)),
        ["lines with a BOM"] = [.. Utf8WithBom.Preamble, .. Utf8(Lines)],
        ["CRLF lines with a BOM"] = [.. Utf8WithBom.Preamble, .. Utf8(Lines.Replace("\n", "\r\n", StringComparison.Ordinal))],
        ["lines with blank ones between, and indented"] = Utf8("\n\n  " + Lines.Replace("\n", " \n\n\t", StringComparison.Ordinal)),
        ["lines with commas at their ends"] = Utf8(Ann + ",\n" + Ben + ",\n"),
        ["lines without their breaks, as curl -d sends a file"] = Utf8(Ann + Ben),
        ["lines in UTF-16 with a BOM, as PowerShell writes them"] = [.. Utf16.Preamble, .. Utf16.GetBytes(Lines)],
        ["lines in UTF-16 without a BOM"] = Utf16.GetBytes(Lines),
        ["lines in UTF-16, big-endian"] = [.. Utf16BigEndian.Preamble, .. Utf16BigEndian.GetBytes(Lines)],
        ["lines in UTF-32 with a BOM"] = [.. Encoding.UTF32.Preamble, .. Encoding.UTF32.GetBytes(Lines)],
        ["lines, compressed"] = Gzip(Utf8(Lines)),
        ["an array, compressed, with a BOM"] = Gzip([.. Utf8WithBom.Preamble, .. Utf8(Array)]),
        ["an array in UTF-16, compressed"] = Gzip([.. Utf16.Preamble, .. Utf16.GetBytes(Array)]),
        ["an array"] = Utf8(Array),
        ["an array on one line"] = Utf8($"[{Ann},{Ben}]"),
        ["an array with a comma at its end"] = Utf8($"[{Ann},{Ben},]"),
        ["an array with a BOM and CRLF lines"] = [.. Utf8WithBom.Preamble, .. Utf8(Array.Replace("\n", "\r\n", StringComparison.Ordinal))],
        ["an array of objects over several lines"] = Utf8("[" + Pretty.Replace("}\n{", "},\n{", StringComparison.Ordinal) + "]"),
        ["objects over several lines"] = Utf8(Pretty),
        ["objects over several lines, in UTF-16"] = [.. Utf16.Preamble, .. Utf16.GetBytes(Pretty)],
        ["objects with a trailing comma"] = Utf8(Lines.Replace("}\n", ",}\n", StringComparison.Ordinal)),
        ["a sequence of JSON texts"] = Utf8($"\u001e{Ann}\n\u001e{Ben}\n"),
        ["names with capitals, as .NET writes them"] = Utf8(
            """[{"Topic":"ROOM","Key":"ann","Meta":{"name":"Änn 😀"}},{"Topic":"ROOM","Key":"ben","Meta":null}]"""
        ),
        ["text with escapes, as Python writes it"] = Utf8(Lines.Replace("Änn 😀", "\\u00c4nn \\ud83d\\ude00", StringComparison.Ordinal)),
    };

    /// <summary>Each body has a fragment of its expected error message.</summary>
    private static readonly Dictionary<string, (byte[] Body, string Cause)> InvalidBodies = new()
    {
        ["CSV"] = (Utf8("topic,key\nROOM,ann\n"), "Line 1: not valid JSON"),
        ["a word"] = (Utf8("hello"), "Line 1: not valid JSON"),
        ["an array that is cut off"] = (Utf8("[" + Ann + ",\n"), "it was cut off"),
        ["an array with a wrong element"] = (Utf8($"[hello,{Ben}]"), "line 1 is not valid JSON"),
        ["an object that is cut off"] = (Utf8("""{"topic":"ROOM","key":"ann""" + '"'), "Line 1: not valid JSON"),
        ["a compressed body that is cut off"] = (Gzip(Utf8(Lines))[..^12], "corrupt or truncated"),
        ["UTF-16 that is cut off"] = ([.. Utf16.Preamble, .. Utf16.GetBytes("""{"topic":"ROOM","key":"ann"}""")[..^1]], "UTF-16"),
        ["Latin-1"] = (Encoding.Latin1.GetBytes("""{"topic":"ROOM","key":"Änn"}"""), "UTF-8"),
        ["an object around the array"] = (Utf8("""{"presences":[]}"""), "The member presences is unknown"),
        ["a number for a key"] = (Utf8("""{"topic":"ROOM","key":42}"""), "The member key must be a string, not Number."),
        ["no key"] = (Utf8("""{"topic":"ROOM"}"""), "The member key is missing."),
        ["a meta that is text"] = (Utf8("""{"topic":"ROOM","key":"k","meta":"away"}"""), "not String. Expected a JSON object"),
        ["a member of the meta that is there twice"] = (Utf8("""{"topic":"ROOM","key":"k","meta":{"a":1,"a":2}}"""), "uplicate"),
        ["an object over the size limit"] = (
            Utf8("{\"topic\":\"ROOM\",\n\"key\":\"k\",\"meta\":{\"a\":\"" + new string('x', 20_000) + "\"}}"),
            "at most 16384 bytes"
        ),
    };

    private readonly HostNode _node = host.Node;
    private readonly string _topic = host.NewTopic();

    public static TheoryData<string> FormNames => [.. Forms.Keys];

    public static TheoryData<string> InvalidBodyNames => [.. InvalidBodies.Keys];

    [Theory]
    [MemberData(nameof(FormNames))]
    public async Task Every_supported_format_tracks_the_same_presences(string form)
    {
        using var response = await _node.Http.PostAsync("/api/presences", new ByteArrayContent(InTopic(Forms[form])));

        var answer = await response.Content.ReadAsStringAsync();
        Assert.True(response.StatusCode == HttpStatusCode.OK, answer);
        Assert.Equal("""{"tracked":2,"updated":0,"unchanged":0,"failed":0,"errors":[]}""", answer);
        Assert.Equal(
            ["ann: Änn 😀", "ben: "],
            _node.Tracker.List(_topic).Select(listed => $"{listed.Key}: {(string?)JsonNode.Parse(listed.Meta.Utf8.Span)!["name"]}")
        );
    }

    [Theory]
    [MemberData(nameof(InvalidBodyNames))]
    public async Task An_unsupported_body_is_rejected_with_the_cause(string form)
    {
        var (body, cause) = InvalidBodies[form];

        var problem = await Problem.AssertAsync(
            await _node.Http.PostAsync("/api/presences", new ByteArrayContent(body)),
            HttpStatusCode.BadRequest
        );

        Assert.Contains(cause, (string)problem["detail"]!, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_truncated_line_does_not_affect_other_lines()
    {
        var outcome = await _node.PostLinesAsync(
            $$"""
            {"topic":"{{_topic}}","key":"a"
            {"topic":"{{_topic}}","key":"b"}
            {"topic":"{{_topic}}","key":"c","meta":
            {"topic":"{{_topic}}","key":"d"}
            """
        );

        Assert.Equal(["b", "d"], _node.Tracker.List(_topic).Keys);
        Assert.Equal([1, 3], outcome["errors"]!.AsArray().Select(error => (int)error!["line"]!));
    }

    [Theory]
    [InlineData("\n")]
    [InlineData("")]
    public async Task A_truncated_last_line_does_not_affect_earlier_lines(string end)
    {
        var outcome = await _node.PostLinesAsync($"{{\"topic\":\"{_topic}\",\"key\":\"a\"}}\n{{\"topic\":\"{_topic}\",\"key\":\"b\"{end}");

        Assert.Equal((1, 1), ((int)outcome["tracked"]!, (int)outcome["failed"]!));
    }

    [Fact]
    public async Task Complete_items_of_a_truncated_array_are_tracked()
    {
        var body = Utf8($"[{{\"topic\":\"{_topic}\",\"key\":\"a\"}},{{\"topic\":\"{_topic}\"");

        var problem = await Problem.AssertAsync(
            await _node.Http.PostAsync("/api/presences", new ByteArrayContent(body)),
            HttpStatusCode.BadRequest
        );

        Assert.Equal(1, (int)problem["taken"]!);
        Assert.Equal(["a"], _node.Tracker.List(_topic).Keys);
    }

    /// <summary>The trailer of concatenated gzip files gives only the size of the last one, so it cannot be trusted.</summary>
    [Theory]
    [InlineData(70_000_000, 0)]
    [InlineData(35_000_000, 35_000_000)]
    public async Task A_body_that_is_too_large_after_decompression_tracks_nothing(int spaces, int spacesOfSecond)
    {
        var many = string.Concat(Enumerable.Range(0, 2_000).Select(n => $"{{\"topic\":\"{_topic}\",\"key\":\"{n}\"}}\n"));
        var problem = await Problem.AssertAsync(
            await _node.Http.PostAsync(
                "/api/presences",
                new ByteArrayContent([.. Gzip(Utf8(many + new string(' ', spaces))), .. Gzip(Utf8(new string(' ', spacesOfSecond)))])
            ),
            HttpStatusCode.RequestEntityTooLarge
        );

        Assert.Equal(("body", "at most 67108864 bytes"), ((string)problem["limit"]!, (string)problem["allowed"]!));
        Assert.Empty(_node.Tracker.List(_topic));
    }

    [Fact]
    public async Task A_message_can_be_compressed_with_gzip()
    {
        using var response = await _node.Http.PostAsync(
            $"/api/topics/{_topic}/messages",
            new ByteArrayContent(Gzip(Utf8("""{"text":"hi"}""")))
        );

        Assert.Equal(HttpStatusCode.NoContent, response.StatusCode);
    }

    [Fact]
    public async Task Content_Encoding_is_ignored_for_an_uncompressed_body()
    {
        var plain = new ByteArrayContent(InTopic(Utf8(Lines))) { Headers = { ContentEncoding = { "utf-8" } } };
        Assert.Equal(HttpStatusCode.OK, (await _node.Http.PostAsync("/api/presences", plain)).StatusCode);

        var uncompressed = new ByteArrayContent(InTopic(Utf8(Lines))) { Headers = { ContentEncoding = { "br" } } };
        Assert.Equal(HttpStatusCode.OK, (await _node.Http.PostAsync("/api/presences", uncompressed)).StatusCode);
    }

    [Theory]
    [InlineData("br")]
    [InlineData("deflate")]
    [InlineData("zstd")]
    public async Task An_unsupported_compression_is_rejected_with_the_supported_one(string encoding)
    {
        var body = new ByteArrayContent([0x28, 0xB5, 0x2F, 0xFD, 0x24]) { Headers = { ContentEncoding = { encoding } } };

        var problem = await Problem.AssertAsync(await _node.Http.PostAsync("/api/presences", body), HttpStatusCode.UnsupportedMediaType);

        Assert.Equal($"Unsupported Content-Encoding '{encoding}'. Use gzip or no compression.", (string)problem["detail"]!);
    }

    private static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    private static byte[] Gzip(byte[] bytes)
    {
        using var compressed = new MemoryStream();
        using (var gzip = new GZipStream(compressed, CompressionMode.Compress))
        {
            gzip.Write(bytes);
        }

        return compressed.ToArray();
    }

    /// <summary>Replaces the placeholder ROOM with this test's topic, keeping the body's encoding and compression.</summary>
    private byte[] InTopic(byte[] body)
    {
        if (body is [0x1F, 0x8B, ..])
        {
            using var uncompressed = new MemoryStream();
            using var gzip = new GZipStream(new MemoryStream(body), CompressionMode.Decompress);
            gzip.CopyTo(uncompressed);
            return Gzip(InTopic(uncompressed.ToArray()));
        }

        foreach (var encoding in new[] { Encoding.UTF32, Utf16, Utf16BigEndian, Encoding.UTF8 })
        {
            if (body.AsSpan().IndexOf(encoding.GetBytes("ROOM")) is var at and >= 0)
            {
                return InTopic([.. body[..at], .. encoding.GetBytes(_topic), .. body[(at + encoding.GetByteCount("ROOM"))..]]);
            }
        }

        return body;
    }
}
