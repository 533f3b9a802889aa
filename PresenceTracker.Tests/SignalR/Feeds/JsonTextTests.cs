using PresenceTracker.SignalR.Phoenix;

namespace PresenceTracker.Tests.SignalR.Feeds;

public sealed class JsonTextTests
{
    [Theory]
    [InlineData(1, 10)]
    [InlineData(5_000, 100)]
    [InlineData(3, 100_000)]
    public void Text_of_any_size_is_complete_and_leaves_nothing_in_the_next(int count, int length)
    {
        var values = Enumerable.Range(0, count).Select(number => $"{number}".PadRight(length, 'x')).ToList();

        var text = JsonText.Of(json =>
        {
            json.WriteStartArray();
            values.ForEach(value => json.WriteStringValue(value));
            json.WriteEndArray();
        });

        Assert.Equal(JsonSerializer.SerializeToUtf8Bytes(values), text);
        Assert.Equal("1"u8.ToArray(), JsonText.Of(json => json.WriteNumberValue(1)));
    }
}
