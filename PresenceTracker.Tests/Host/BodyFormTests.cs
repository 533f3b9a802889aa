using System.IO.Compression;

namespace PresenceTracker.Tests.Host;

/// <summary>The same presences as people and programs save them: each form gives them, or a refusal that names the cause.</summary>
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
    private static readonly UTF8Encoding Utf8WithMark = new(encoderShouldEmitUTF8Identifier: true);

    private static readonly Dictionary<string, byte[]> Forms = new()
    {
        ["lines"] = Utf8(Lines),
        ["lines without a break at the end"] = Utf8(Lines.TrimEnd()),
        ["lines of Windows"] = Utf8(Lines.Replace("\n", "\r\n", StringComparison.Ordinal)),
        ["lines with a mark"] = [.. Utf8WithMark.Preamble, .. Utf8(Lines)],
        ["lines of Windows with a mark"] = [.. Utf8WithMark.Preamble, .. Utf8(Lines.Replace("\n", "\r\n", StringComparison.Ordinal))],
        ["lines with blank ones between, and indented"] = Utf8("\n\n  " + Lines.Replace("\n", " \n\n\t", StringComparison.Ordinal)),
        ["lines with commas at their ends"] = Utf8(Ann + ",\n" + Ben + ",\n"),
        ["lines without their breaks, as curl -d sends a file"] = Utf8(Ann + Ben),
        ["lines in UTF-16 with a mark, as PowerShell writes them"] = [.. Utf16.Preamble, .. Utf16.GetBytes(Lines)],
        ["lines in UTF-16 without a mark"] = Utf16.GetBytes(Lines),
        ["lines in UTF-16, high bytes first"] = [.. Utf16BigEndian.Preamble, .. Utf16BigEndian.GetBytes(Lines)],
        ["lines in UTF-32 with a mark"] = [.. Encoding.UTF32.Preamble, .. Encoding.UTF32.GetBytes(Lines)],
        ["lines, packed"] = Packed(Utf8(Lines)),
        ["an array, packed, with a mark"] = Packed([.. Utf8WithMark.Preamble, .. Utf8(Array)]),
        ["an array in UTF-16, packed"] = Packed([.. Utf16.Preamble, .. Utf16.GetBytes(Array)]),
        ["an array"] = Utf8(Array),
        ["an array on one line"] = Utf8($"[{Ann},{Ben}]"),
        ["an array with a comma at its end"] = Utf8($"[{Ann},{Ben},]"),
        ["an array with a mark and lines of Windows"] =
        [
            .. Utf8WithMark.Preamble,
            .. Utf8(Array.Replace("\n", "\r\n", StringComparison.Ordinal)),
        ],
        ["an array of objects over several lines"] = Utf8("[" + Pretty.Replace("}\n{", "},\n{", StringComparison.Ordinal) + "]"),
        ["objects over several lines"] = Utf8(Pretty),
        ["objects over several lines, in UTF-16"] = [.. Utf16.Preamble, .. Utf16.GetBytes(Pretty)],
        ["objects with a comma behind their last member, as people leave it"] = Utf8(
            Lines.Replace("}\n", ",}\n", StringComparison.Ordinal)
        ),
        ["a sequence of JSON texts"] = Utf8($"\u001e{Ann}\n\u001e{Ben}\n"),
        ["names with capitals, as .NET writes them"] = Utf8(
            """[{"Topic":"ROOM","Key":"ann","Meta":{"name":"Änn 😀"}},{"Topic":"ROOM","Key":"ben","Meta":null}]"""
        ),
        ["text with escapes, as Python writes it"] = Utf8(Lines.Replace("Änn 😀", "\\u00c4nn \\ud83d\\ude00", StringComparison.Ordinal)),
    };

    /// <summary>With a part of what must be said.</summary>
    private static readonly Dictionary<string, (byte[] Body, string Cause)> Refused = new()
    {
        ["a spreadsheet's text"] = (Utf8("topic,key\nROOM,ann\n"), "Line 1: not valid JSON"),
        ["a word"] = (Utf8("hello"), "Line 1: not valid JSON"),
        ["an array that is cut off"] = (Utf8("[" + Ann + ",\n"), "it was cut off"),
        ["an array with a wrong element"] = (Utf8($"[hello,{Ben}]"), "line 1 is not valid JSON"),
        ["an object that is cut off"] = (Utf8("""{"topic":"ROOM","key":"ann""" + '"'), "Line 1: not valid JSON"),
        ["a packed body that is cut off"] = (Packed(Utf8(Lines))[..^12], "corrupt or truncated"),
        ["UTF-16 that is cut off"] = ([.. Utf16.Preamble, .. Utf16.GetBytes("""{"topic":"ROOM","key":"ann"}""")[..^1]], "UTF-16"),
        ["Latin-1"] = (Encoding.Latin1.GetBytes("""{"topic":"ROOM","key":"Änn"}"""), "UTF-8"),
        ["an object around the array"] = (Utf8("""{"presences":[]}"""), "The member presences is unknown"),
        ["a number for a key"] = (Utf8("""{"topic":"ROOM","key":42}"""), "The member key must be a string, not Number."),
        ["no key"] = (Utf8("""{"topic":"ROOM"}"""), "The member key is missing."),
        ["a meta that is text"] = (Utf8("""{"topic":"ROOM","key":"k","meta":"away"}"""), "not String. Expected a JSON object"),
        ["a member of the meta that is there twice"] = (Utf8("""{"topic":"ROOM","key":"k","meta":{"a":1,"a":2}}"""), "uplicate"),
        ["an object that is longer than one may be"] = (
            Utf8("{\"topic\":\"ROOM\",\n\"key\":\"k\",\"meta\":{\"a\":\"" + new string('x', 20_000) + "\"}}"),
            "at most 16384 bytes"
        ),
    };

    private readonly HostNode _node = host.Node;
    private readonly string _topic = host.NewTopic();

    public static TheoryData<string> FormNames => [.. Forms.Keys];

    public static TheoryData<string> RefusedNames => [.. Refused.Keys];

    [Theory]
    [MemberData(nameof(FormNames))]
    public async Task Each_form_gives_the_same_presences(string form)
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
    [MemberData(nameof(RefusedNames))]
    public async Task What_cannot_be_taken_is_refused_with_the_cause(string form)
    {
        var (body, cause) = Refused[form];

        var problem = await Problem.OfAsync(
            await _node.Http.PostAsync("/api/presences", new ByteArrayContent(body)),
            HttpStatusCode.BadRequest
        );

        Assert.Contains(cause, (string)problem["detail"]!, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_line_that_breaks_off_costs_no_other()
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
    public async Task Nor_does_the_last_line(string end)
    {
        var outcome = await _node.PostLinesAsync($"{{\"topic\":\"{_topic}\",\"key\":\"a\"}}\n{{\"topic\":\"{_topic}\",\"key\":\"b\"{end}");

        Assert.Equal((1, 1), ((int)outcome["tracked"]!, (int)outcome["failed"]!));
    }

    [Fact]
    public async Task What_came_before_the_end_of_an_array_that_is_cut_off_is_taken()
    {
        var body = Utf8($"[{{\"topic\":\"{_topic}\",\"key\":\"a\"}},{{\"topic\":\"{_topic}\"");

        var problem = await Problem.OfAsync(
            await _node.Http.PostAsync("/api/presences", new ByteArrayContent(body)),
            HttpStatusCode.BadRequest
        );

        Assert.Equal(1, (int)problem["taken"]!);
        Assert.Equal(["a"], _node.Tracker.List(_topic).Keys);
    }

    /// <summary>Files that were packed one by one and put together say only how long the last of them is.</summary>
    [Theory]
    [InlineData(70_000_000, 0)]
    [InlineData(35_000_000, 35_000_000)]
    public async Task A_body_that_unpacks_to_more_than_it_may_is_refused_before_anything_of_it_is_taken(int spaces, int spacesOfSecond)
    {
        var many = string.Concat(Enumerable.Range(0, 2_000).Select(n => $"{{\"topic\":\"{_topic}\",\"key\":\"{n}\"}}\n"));
        var problem = await Problem.OfAsync(
            await _node.Http.PostAsync(
                "/api/presences",
                new ByteArrayContent([.. Packed(Utf8(many + new string(' ', spaces))), .. Packed(Utf8(new string(' ', spacesOfSecond)))])
            ),
            HttpStatusCode.RequestEntityTooLarge
        );

        Assert.Equal(("body", "at most 67108864 bytes"), ((string)problem["limit"]!, (string)problem["allowed"]!));
        Assert.Empty(_node.Tracker.List(_topic));
    }

    [Fact]
    public async Task A_message_may_be_packed_too()
    {
        using var response = await _node.Http.PostAsync(
            $"/api/topics/{_topic}/messages",
            new ByteArrayContent(Packed(Utf8("""{"text":"hi"}""")))
        );

        Assert.Equal(HttpStatusCode.NoContent, response.StatusCode);
    }

    [Fact]
    public async Task What_a_header_says_of_the_encoding_counts_only_for_a_body_that_is_packed()
    {
        var plain = new ByteArrayContent(InTopic(Utf8(Lines))) { Headers = { ContentEncoding = { "utf-8" } } };
        Assert.Equal(HttpStatusCode.OK, (await _node.Http.PostAsync("/api/presences", plain)).StatusCode);

        var unpacked = new ByteArrayContent(InTopic(Utf8(Lines))) { Headers = { ContentEncoding = { "br" } } };
        Assert.Equal(HttpStatusCode.OK, (await _node.Http.PostAsync("/api/presences", unpacked)).StatusCode);
    }

    [Theory]
    [InlineData("br")]
    [InlineData("deflate")]
    [InlineData("zstd")]
    public async Task A_body_that_is_packed_otherwise_is_refused_with_what_is_taken(string encoding)
    {
        var body = new ByteArrayContent([0x28, 0xB5, 0x2F, 0xFD, 0x24]) { Headers = { ContentEncoding = { encoding } } };

        var problem = await Problem.OfAsync(await _node.Http.PostAsync("/api/presences", body), HttpStatusCode.UnsupportedMediaType);

        Assert.Equal($"Unsupported Content-Encoding '{encoding}'. Use gzip or no compression.", (string)problem["detail"]!);
    }

    private static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    private static byte[] Packed(byte[] bytes)
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionMode.Compress))
        {
            gzip.Write(bytes);
        }

        return packed.ToArray();
    }

    /// <summary>As long as the placeholder, in whatever encoding; packed anew.</summary>
    private byte[] InTopic(byte[] body)
    {
        if (body is [0x1F, 0x8B, ..])
        {
            using var unpacked = new MemoryStream();
            using var gzip = new GZipStream(new MemoryStream(body), CompressionMode.Decompress);
            gzip.CopyTo(unpacked);
            return Packed(InTopic(unpacked.ToArray()));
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
