using PresenceTracker.SignalR.Http.Bulk;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Socket;

namespace PresenceTracker.Tests.Fuzz;

/// <summary>
/// Regression tests for client inputs that fuzzing found. Those for node-to-node messages are in <c>HostileBytesTests</c>.
/// </summary>
public sealed class FoundInputsTests
{
    [Fact]
    public void A_hub_argument_with_invalid_UTF8_is_rejected_as_a_meta() =>
        Assert.Equal(
            "not valid UTF-8",
            Assert.Throws<InvalidMetaException>(() => PresenceHub.MetaOf(JsonElement.Parse([.. "{\"a\":\""u8, 0x9F, .. "\"}"u8]))).Fault
        );

    [Fact]
    public async Task An_error_message_does_not_repeat_a_long_invalid_token()
    {
        var word = new string('t', 4_000);
        Assert.Null(Meta.TryParse($$"""{"a":{{word}}}""", out var fault));
        Assert.Equal("it is not valid JSON of at most 32 levels: at byte 6 of line 0 (zero-based)", fault);

        using var body = new MemoryStream(Encoding.UTF8.GetBytes($$"""{"topic":"t","key":{{word}}}"""));
        var malformed = await Assert.ThrowsAnyAsync<PresenceException>(async () => await JsonItems.ReadAsync(body, default).CountAsync());
        Assert.Equal("Line 1 is not valid JSON. Send an array, or one object per line.", malformed.Message);
        Assert.Equal("Unknown member. Expected topic, key and meta.", ErrorOf($$"""{"{{word}}":1}"""));
    }

    [Theory]
    [InlineData("""["1","2","room:1","track",{"\ud800":1}]""", 2)]
    [InlineData("""{"join_ref":"1","ref":"2","topic":"room:1","event":"track","payload":{"\ud800":1}}""", 1)]
    public void A_frame_with_an_unpaired_surrogate_in_a_property_name_keeps_its_ref_and_reports_an_error(string frame, int version)
    {
        var parsed = SocketFrame.Parse(Encoding.UTF8.GetBytes(frame), version == 2 ? SocketVersion.V2 : SocketVersion.V1);
        Assert.Equal(("room:1", "\"2\""), (parsed?.Topic, parsed?.Ref));
        Assert.NotNull(parsed?.Error);
    }

    /// <summary>The JSON parser's exception would copy the invalid literal and all text after it several times.</summary>
    [Theory]
    [InlineData("[\"1\",null,\"room:1\",\"track\",{\"a\":nu")]
    [InlineData("[nul,\"")]
    public void Rejecting_a_frame_with_an_invalid_literal_allocates_less_than_its_length(string start)
    {
        var frame = Encoding.UTF8.GetBytes(start + new string('m', 60_000));
        Assert.Null(SocketFrame.Parse(frame, SocketVersion.V2));
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Null(SocketFrame.Parse(frame, SocketVersion.V2));
        Assert.True(SocketFrame.FromTruncated(frame).IsUnreadable);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, frame.Length);
    }

    [Fact]
    public void Long_numbers_and_strings_that_resemble_literals_are_accepted()
    {
        const string Payload = "{\"a\":-1234567890.123e-123456,\"b\":\"\\\"nulllll: falsefalse\",\"c\":[true,false,null,1E+9999999]}";
        var frame = SocketFrame.Parse(Encoding.UTF8.GetBytes($"[null,\"1\",\"room:1\",\"track\",{Payload}]"), SocketVersion.V2);
        Assert.Equal(Payload, frame?.Payload.GetRawText());
    }

    private static string ErrorOf(string line)
    {
        var (owner, settings) = (Owner.Lease(TimeSpan.FromSeconds(30)), new PresenceTrackerOptions().Read().Settings);
        return Assert.ThrowsAny<PresenceException>(() => PresenceLine.Parse(JsonElement.Parse(line), owner, settings)).Message;
    }
}
