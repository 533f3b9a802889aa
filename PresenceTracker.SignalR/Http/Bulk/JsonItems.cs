using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using PresenceTracker.SignalR.Http.Input;

namespace PresenceTracker.SignalR.Http.Bulk;

/// <param name="Line">The one-based line on which the value starts.</param>
internal readonly record struct JsonItem(int Line, JsonElement Value);

/// <summary>Reads the values of a streamed body: a JSON array, or values that follow each other, as in NDJSON.</summary>
internal static partial class JsonItems
{
    private const int ErrorCharactersMax = 300;

    /// <exception cref="LimitExceededException">The body or an item is too long.</exception>
    /// <exception cref="PresenceRefusedException">The body is not valid JSON.</exception>
    public static async IAsyncEnumerable<JsonItem> ReadAsync(Stream body, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var reader = BodyText.Open(body);
        using var text = new BulkText(reader);
        var isArray = await text.StartsWithArrayAsync(cancellationToken).ConfigureAwait(false);
        var values = JsonSerializer
            .DeserializeAsyncEnumerable(text, ItemJson.Default.JsonElement, topLevelValues: !isArray, cancellationToken)
            .GetAsyncEnumerator(cancellationToken);
        await using (values.ConfigureAwait(false))
        {
            while (await MoveNextAsync(values).ConfigureAwait(false))
                yield return new JsonItem(text.Consume(JsonMarshal.GetRawUtf8Value(values.Current)), values.Current);
        }
    }

    /// <summary>Whether the exception comes from reading the body, as opposed to tracking its items.</summary>
    public static bool IsBodyError(Exception error) =>
        error is BadHttpRequestException or PresenceRefusedException or LimitExceededException { Limit: "body" or "presence" }
        || BodyText.DescribeError(error) is not null;

    private static async ValueTask<bool> MoveNextAsync(IAsyncEnumerator<JsonElement> values)
    {
        try
        {
            return await values.MoveNextAsync().ConfigureAwait(false);
        }
        catch (JsonException malformed)
        {
            // The parser's message ends with a zero-based position, and can quote a long part of the body.
            var reason = malformed.Message.Length <= ErrorCharactersMax ? $" {malformed.Message.Split(" Path: ")[0]}" : "";
            var message = $"Line {malformed.LineNumber + 1} is not valid JSON.{reason} Send an array, or one object per line.";
            throw Refusal.Invalid(message).ToException();
        }
    }

    [JsonSourceGenerationOptions(AllowTrailingCommas = true)]
    [JsonSerializable(typeof(JsonElement))]
    private sealed partial class ItemJson : JsonSerializerContext;
}
