using System.Net.WebSockets;

namespace PresenceTracker.Tests.SignalR.Sockets;

/// <summary>Parsing of valid and malformed frames from Phoenix and Supabase clients.</summary>
[Collection(SharedHostCollection.Name)]
public sealed class SocketFrameTests(SharedHost shared) : SocketTest(shared)
{
    private const string InvalidFrame = "Invalid frame. Expected [join_ref, ref, topic, event, payload].";

    [Theory]
    [InlineData("nonsense", WebSocketCloseStatus.InvalidPayloadData, InvalidFrame)]
    [InlineData("{}", WebSocketCloseStatus.InvalidPayloadData, InvalidFrame)]
    [InlineData("[1,2]", WebSocketCloseStatus.InvalidPayloadData, InvalidFrame)]
    [InlineData("""["1","1","t","e"]""", WebSocketCloseStatus.InvalidPayloadData, InvalidFrame)]
    [InlineData("""["1",[2],"t","e",{}]""", WebSocketCloseStatus.InvalidPayloadData, InvalidFrame)]
    [InlineData("""["1","1",7,"phx_join",{}]""", WebSocketCloseStatus.InvalidPayloadData, InvalidFrame)]
    [InlineData("LONG", WebSocketCloseStatus.MessageTooBig, "The frame exceeds the limit of 65536 bytes.")]
    public async Task A_malformed_frame_closes_only_its_own_connection_with_a_code_and_a_reason(
        string frame,
        WebSocketCloseStatus code,
        string reason
    )
    {
        using var other = await ConnectAsync();
        await JoinAsync(other, "1", "ann", "{}", """{"ann":{"metas":[{"phx_ref":"*"}]}}""");
        using var client = await ConnectAsync();
        await client.SendAsync(frame == "LONG" ? new string('x', (1024 * 1024) + 1) : frame);
        Assert.Null(await client.ReadAsync());
        Assert.Equal((code, reason), (client.CloseStatus, client.CloseReason));
        await other.HeartbeatAsync();
    }

    [Fact]
    public async Task A_binary_Phoenix_push_is_rejected_as_an_unmatched_event()
    {
        using var client = await ConnectAsync();
        await JoinAsync(client, "1", "ann", "{}", """{"ann":{"metas":[{"phx_ref":"*"}]}}""");

        await client.SendAsync($"\u0000\u0001\u0001{(char)Topic.Length}\u000512{Topic}shout\u0001\u0002", WebSocketMessageType.Binary);

        await client.ExpectAsync(Error("1", "2", "unmatched event", "InvalidRequest"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("binary")]
    [InlineData("\u0003\u0001\u0001")]
    [InlineData("\u0003\u0001\u0001\u0009\u0006\u0000\u000112short")]
    public async Task A_malformed_binary_frame_is_ignored(string frame)
    {
        using var client = await ConnectAsync();
        await client.SendAsync(frame, WebSocketMessageType.Binary);
        await client.HeartbeatAsync();
    }

    /// <summary>Closing the connection would make phoenix.js reconnect and resend the frame forever.</summary>
    [Theory]
    [InlineData(500_000, 1)]
    [InlineData(7, 60_000)]
    [InlineData(8, 60_000)]
    [InlineData(9, 60_000)]
    public async Task An_oversized_frame_is_rejected_and_the_connection_stays_open(int length, int stringCount)
    {
        using var client = await ConnectAsync();
        var meta =
            $$$"""{"key":"ann","meta":{"long":[{{{string.Join(',', Enumerable.Repeat($"\"{new string('x', length)}\"", stringCount))}}}]}}""";
        await client.SendAndExpectAsync(Frame("1", "1", "phx_join", meta), Error("1", "1", TooLong, "TooLarge"));
        await JoinAsync(client, "2", "ann", "{}", """{"ann":{"metas":[{"phx_ref":"*"}]}}""");
        await client.SendAndExpectAsync(Frame("2", "3", "presence_update", meta), Error("2", "3", TooLong, "TooLarge"));
        Assert.Equal("{}", Assert.Single(Node.Tracker.List(Topic)).Meta.ToString());
    }

    /// <summary>Closing the connection would make phoenix.js reconnect and resend the frame forever.</summary>
    [Theory]
    [InlineData("?vsn=2.0.0", """["1","2","t\ud83d","phx_join",{}]""", null)]
    [InlineData("?vsn=1.0.0", """{"topic":"t\ud83d","event":"phx_join","payload":{},"ref":"2"}""", null)]
    [InlineData("?vsn=2.0.0", """["1","2","t","phx_join",{"key":"ann","meta":DEEP}]""", """["1","2","t","phx_reply",REFUSED]""")]
    [InlineData(
        "?vsn=1.0.0",
        """{"topic":"t","event":"phx_join","payload":{"key":"ann","meta":DEEP},"ref":"2"}""",
        """{"topic":"t","event":"phx_reply","payload":REFUSED,"ref":"2"}"""
    )]
    [InlineData("?vsn=2.0.0", """["1","2","t","phx_join",{"key":"ann","meta":{"n":1,"n":2}}]""", """["1","2","t","phx_reply",REFUSED]""")]
    public async Task A_frame_with_an_invalid_topic_or_meta_leaves_the_connection_open(string query, string frame, string? answer)
    {
        const string Refused =
            """{"status":"error","response":{"reason":"The payload has a duplicate JSON property, """
            + """or a meta nested more than 32 levels deep.","code":"InvalidRequest"}}""";
        using var client = await SocketClient.ConnectAsync(Node.Url, query);
        await client.SendAsync(
            frame.Replace("DEEP", string.Concat(Enumerable.Repeat("{\"a\":", 50)) + "1" + new string('}', 50), StringComparison.Ordinal)
        );
        if (answer is not null)
        {
            await client.ExpectAsync(answer.Replace("REFUSED", Refused, StringComparison.Ordinal));
        }

        await client.SendAndExpectAsync(
            query == "?vsn=2.0.0"
                ? """[null,"9","phoenix","heartbeat",{}]"""
                : """{"topic":"phoenix","event":"heartbeat","payload":{},"ref":"9"}""",
            query == "?vsn=2.0.0"
                ? """[null,"9","phoenix","phx_reply",{"status":"ok","response":{}}]"""
                : """{"topic":"phoenix","event":"phx_reply","payload":{"status":"ok","response":{}},"ref":"9"}"""
        );
    }

    /// <summary>A client matches a reply by comparing it with the exact ref that it sent.</summary>
    [Fact]
    public async Task Refs_that_are_numbers_come_back_as_numbers()
    {
        using var client = await ConnectAsync();
        await client.SendAndExpectAsync(
            $$"""[1,2,"{{Topic}}","phx_join",{}]""",
            $$$"""[1,2,"{{{Topic}}}","phx_reply",{"status":"ok","response":{}}]""",
            $$"""[1,null,"{{Topic}}","presence_state",{}]"""
        );
        await client.SendAndExpectAsync(
            $$"""[1,3,"{{Topic}}","phx_leave",{}]""",
            $$$"""[1,3,"{{{Topic}}}","phx_reply",{"status":"ok","response":{}}]""",
            $$"""[1,1,"{{Topic}}","phx_close",{}]"""
        );

        using var version1 = await SocketClient.ConnectAsync(Node.Url, "?vsn=1.0.0");
        await version1.SendAndExpectAsync(
            """{"topic":"phoenix","event":"heartbeat","payload":{},"ref":4}""",
            """{"topic":"phoenix","event":"phx_reply","payload":{"status":"ok","response":{}},"ref":4}"""
        );
    }

    /// <summary>Some clients compare topics without unescaping them, and escapes can triple the size of a meta.</summary>
    [Theory]
    [InlineData(
        "?vsn=2.0.0",
        """["1","1","TOPIC","phx_join",PARAMETERS]""",
        """["1","1","TOPIC","phx_reply",OK]""",
        """["1",null,"TOPIC","presence_state",STATE]"""
    )]
    [InlineData(
        "?vsn=1.0.0",
        """{"topic":"TOPIC","event":"phx_join","payload":PARAMETERS,"ref":"1"}""",
        """{"topic":"TOPIC","event":"phx_reply","payload":OK,"ref":"1"}""",
        """{"topic":"TOPIC","event":"presence_state","payload":STATE,"ref":null}"""
    )]
    public async Task Unicode_text_is_sent_without_unnecessary_escapes(string query, string join, string reply, string state)
    {
        const string Text = "комната 😀\u3000\u2028<&> \\\" \\\\ \\n \\u0007";
        using var client = await SocketClient.ConnectAsync(Node.Url, query);
        await client.SendAsync(Filled(join));
        await client.ExpectAsync(Filled(reply), Filled(state));

        string Filled(string frame) =>
            frame
                .Replace("PARAMETERS", $$$"""{"key":"😀","meta":{"{{{Text}}}":"{{{Text}}}"}}""", StringComparison.Ordinal)
                .Replace("STATE", $$$"""{"😀":{"metas":[{"{{{Text}}}":"{{{Text}}}","phx_ref":"*"}]}}""", StringComparison.Ordinal)
                .Replace("OK", """{"status":"ok","response":{}}""", StringComparison.Ordinal)
                .Replace("TOPIC", Topic + Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Text_in_a_binary_frame_is_read_as_text()
    {
        using var client = await ConnectAsync();
        await client.SendAsync("""[null,"9","phoenix","heartbeat",{}]""", WebSocketMessageType.Binary);
        await client.ExpectAsync("""[null,"9","phoenix","phx_reply",{"status":"ok","response":{}}]""");
    }

    [Theory]
    [InlineData("")]
    [InlineData("?vsn=1.0.0")]
    public async Task Version_1_frames_are_objects_without_a_join_ref(string query)
    {
        using var client = await SocketClient.ConnectAsync(Node.Url, query);
        await client.SendAndExpectAsync(
            $$$"""{"topic":"{{{Topic}}}","event":"phx_join","payload":{"key":"ann","meta":{}},"ref":"1"}""",
            $$$"""{"topic":"{{{Topic}}}","event":"phx_reply","payload":{"status":"ok","response":{}},"ref":"1"}""",
            $$$"""{"topic":"{{{Topic}}}","event":"presence_state","payload":{"ann":{"metas":[{"phx_ref":"*"}]}},"ref":null}"""
        );
        await client.SendAndExpectInAnyOrderAsync(
            $$$"""{"topic":"{{{Topic}}}","event":"presence_leave","payload":{},"ref":"2"}""",
            $$$"""{"topic":"{{{Topic}}}","event":"phx_reply","payload":{"status":"ok","response":{"ref":"*"}},"ref":"2"}""",
            $$$$$"""{"topic":"{{{{{Topic}}}}}","event":"presence_diff","payload":{"joins":{},"leaves":{"ann":{"metas":[{"phx_ref":"*"}]}}},"ref":null}"""
        );
        await client.SendAndExpectAsync(
            $$$"""{"topic":"{{{Topic}}}","event":"phx_leave","payload":{},"ref":"3"}""",
            $$$"""{"topic":"{{{Topic}}}","event":"phx_reply","payload":{"status":"ok","response":{}},"ref":"3"}""",
            $$$"""{"topic":"{{{Topic}}}","event":"phx_close","payload":{},"ref":"1"}"""
        );
    }
}
