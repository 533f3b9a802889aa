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
        ["lines without their breaks, as curl -d sends a file"] = Utf8(Ann + Ben),
        ["lines in UTF-16 with a BOM, as PowerShell writes them"] = [.. Utf16.Preamble, .. Utf16.GetBytes(Lines)],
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
        ["names with capitals, as .NET writes them"] = Utf8(
            """[{"Topic":"ROOM","Key":"ann","Meta":{"name":"Änn 😀"}},{"Topic":"ROOM","Key":"ben","Meta":null}]"""
        ),
        ["text with escapes, as Python writes it"] = Utf8(Lines.Replace("Änn 😀", "\\u00c4nn \\ud83d\\ude00", StringComparison.Ordinal)),
    };

    /// <summary>Each body has a fragment of its expected error message.</summary>
    private static readonly Dictionary<string, (byte[] Body, string Cause)> InvalidBodies = new()
    {
        ["CSV"] = (Utf8("topic,key\nROOM,ann\n"), "Line 1 is not valid JSON"),
        ["an array that is cut off"] = (Utf8("[" + Ann + ",\n"), "is not valid JSON"),
        ["an array with a wrong element"] = (Utf8($"[\n{Ben},\nhello]"), "Line 3 is not valid JSON"),
        ["two arrays"] = (Utf8($"[{Ann}]\n[{Ben}]"), "Line 2 is not valid JSON"),
        ["lines with commas at their ends"] = (Utf8(Ann + ",\n" + Ben + ",\n"), "Send an array, or one object per line."),
        ["a last line that is cut off"] = (Utf8(Ann + "\n" + Ben[..^1]), "Line 2 is not valid JSON"),
        ["a compressed body that is cut off"] = (Gzip(Utf8(Lines))[..^12], "corrupt or truncated"),
        ["UTF-16 without a BOM"] = (Utf16.GetBytes(Ben), "'0x00'"),
        ["Latin-1 after a BOM"] = ([.. Utf8WithBom.Preamble, .. Encoding.Latin1.GetBytes("""{"topic":"ROOM","key":"Änn"}""")], "UTF-8"),
        ["Latin-1"] = (Encoding.Latin1.GetBytes("""{"topic":"ROOM","key":"Änn"}"""), "UTF-8"),
        ["an object around the array"] = (Utf8("""{"presences":[]}"""), "The member presences is unknown"),
        ["a number for a key"] = (Utf8("""{"topic":"ROOM","key":42}"""), "The member key must be a string, not Number."),
        ["no key"] = (Utf8("""{"topic":"ROOM"}"""), "The member key is missing."),
        ["a meta that is text"] = (Utf8("""{"topic":"ROOM","key":"k","meta":"away"}"""), "not String. Expected a JSON object"),
        ["a member of the meta that is there twice"] = (Utf8("""{"topic":"ROOM","key":"k","meta":{"a":1,"a":2}}"""), "uplicate"),
    };

    private readonly HostNode _node = host.Node;
    private readonly string _topic = host.NewTopic();

    public static TheoryData<string> FormNames => [.. Forms.Keys];

    public static TheoryData<string> InvalidBodyNames => [.. InvalidBodies.Keys];

    [Theory]
    [MemberData(nameof(FormNames))]
    public async Task Every_supported_format_tracks_the_same_presences(string form)
    {
        using var response = await _node.Http.PostAsync("/api/presences", ContentOf(InTopic(Forms[form])));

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

        var problem = await Problem.AssertAsync(await _node.Http.PostAsync("/api/presences", ContentOf(body)), HttpStatusCode.BadRequest);

        Assert.Contains(cause, (string)problem["detail"]!, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("\r\n\r\nGOOD\r\n\r\n{\r\n}\r\n[] GOOD 7\r\n", new[] { 5, 7, 7 })]
    [InlineData("\n[\n{\n},GOOD,\n\n{\"key\":\n\"a, b\"},\nnull]", new[] { 3, 6, 8 })]
    public async Task An_error_has_the_line_on_which_its_item_starts(string body, int[] lines)
    {
        var outcome = await _node.PostLinesAsync(body.Replace("GOOD", $$"""{"topic":"{{_topic}}", "key":"Ä"}""", StringComparison.Ordinal));

        Assert.Equal(lines, outcome["errors"]!.AsArray().Select(error => (int)error!["line"]!));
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

    [Theory]
    [InlineData(700, 100_000, "body")]
    [InlineData(1, 2_000_000, "presence")]
    public async Task The_size_limits_apply_after_decompression(int items, int length, string limit)
    {
        var body = Gzip(Utf8(string.Concat(Enumerable.Repeat($"\"{new string('x', length)}\"\n", items))));

        var problem = await Problem.AssertAsync(
            await _node.Http.PostAsync("/api/presences", ContentOf(body)),
            HttpStatusCode.RequestEntityTooLarge
        );

        Assert.Equal(limit, (string)problem["limit"]!);
    }

    [Theory]
    [InlineData("utf-8", false)]
    [InlineData("utf-16", false)]
    [InlineData("utf-16", true)]
    public async Task A_meta_can_have_a_byte_order_mark_and_be_compressed(string encodingName, bool isCompressed)
    {
        const string Json = """{"name":"Änn 😀"}""";
        var encoding = Encoding.GetEncoding(encodingName);
        byte[] body = [.. encoding.Preamble, .. encoding.GetBytes(Json)];

        using var response = await _node.Http.PutAsync(HostNode.PathOf(_topic, "ann", ""), ContentOf(isCompressed ? Gzip(body) : body));

        Assert.Equal(Json, $"{Assert.Single(_node.Tracker.List(_topic)).Meta}");
    }

    [Fact]
    public async Task A_compressed_body_without_its_header_is_rejected_with_the_header()
    {
        using var response = await _node.Http.PostAsync("/api/presences", new ByteArrayContent(Gzip(Utf8(Lines))));

        var problem = await Problem.AssertAsync(response, HttpStatusCode.BadRequest);
        Assert.Contains("Content-Encoding: gzip", (string)problem["detail"]!, StringComparison.Ordinal);
    }

    private static ByteArrayContent ContentOf(byte[] body) =>
        body is [0x1F, 0x8B, ..] ? new(body) { Headers = { ContentEncoding = { "gzip" } } } : new(body);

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
