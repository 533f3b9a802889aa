using PresenceTracker.Messages;

namespace PresenceTracker.Tests.Library.Messages;

public sealed class Base64TopicMessageConverterTests
{
    private static readonly JsonSerializerOptions Web = new(JsonSerializerDefaults.Web)
    {
        Converters = { new Base64TopicMessageConverter() },
    };
    private static readonly JsonSerializerOptions Generated = new(GameJson.Default.Options)
    {
        Converters = { new Base64TopicMessageConverter() },
    };

    public static TheoryData<string> Payloads => ["""{"text":"hi"}""", "[1]", "123", "null", "\"\"", "\"text\"", "\"hello\""];

    [Theory]
    [MemberData(nameof(Payloads))]
    [InlineData("\"MTIz\"")]
    public void A_message_in_the_format_of_release_0_3_is_read_and_written_back_unchanged(string payload)
    {
        var stored = JsonSerializer.Serialize(new OldMessage("room", "chat", Encoding.UTF8.GetBytes(payload), "ann"), Web);

        var message = JsonSerializer.Deserialize<TopicMessage>(stored, Web);

        Assert.Equal($"chat in room: {payload}", $"{message}");
        Assert.Equal($"{message}", $"{JsonSerializer.Deserialize<TopicMessage>(stored, Generated)}");
        Assert.Equal(stored, JsonSerializer.Serialize(message, Web));
    }

    [Theory]
    [MemberData(nameof(Payloads))]
    public void A_message_in_the_default_format_is_read_too(string payload)
    {
        var stored = JsonSerializer.Serialize(new TopicMessage("room", "chat", Encoding.UTF8.GetBytes(payload)));

        Assert.Equal($"chat in room: {payload}", $"{JsonSerializer.Deserialize<TopicMessage>(stored, Web)}");
    }

    [Fact]
    public void Without_the_converter_a_string_that_looks_like_Base64_stays_text() =>
        Assert.Equal("MTIz", JsonSerializer.Deserialize<TopicMessage>("""{"Topic":"a","Name":"b","Payload":"MTIz"}""")!.As<string>());

    [Theory]
    [InlineData("[]")]
    [InlineData("""{"topic":"room","name":"chat"}""")]
    [InlineData("""{"topic":1,"name":"chat","payload":"MTIz"}""")]
    public void Other_JSON_is_rejected(string json) =>
        Assert.Throws<JsonException>(() => JsonSerializer.Deserialize<TopicMessage>(json, Web));

    private sealed record OldMessage(string Topic, string Name, ReadOnlyMemory<byte> Payload, string? Sender);
}
