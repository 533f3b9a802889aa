using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http.Features;

namespace PresenceTracker.SignalR.Http;

/// <summary>
/// Finds the fields in a body that its route does not use. It goes by the content, because <c>curl -d</c> labels JSON as a form.
/// </summary>
internal static partial class UnreadBody
{
    private static readonly BodyLimit Limit = new("body", 64 * 1024, "none");

    private static readonly JsonReaderOptions JsonOptions = new()
    {
        AllowMultipleValues = true,
        AllowTrailingCommas = true,
        CommentHandling = JsonCommentHandling.Skip,
    };

    public static bool MayExist(HttpContext context) =>
        context.Request.ContentLength != 0 && context.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody != false;

    /// <returns>
    /// The fields at any depth, except for null, empty text and empty objects. The value of an object or an array is its opening bracket.
    /// Plain text is one field without a name.
    /// </returns>
    /// <exception cref="LimitExceededException">The body is too large to check.</exception>
    public static async Task<List<InputField>> ReadFieldsAsync(HttpContext context)
    {
        // The application's middleware may have read the body already.
        if (context.Request.Body.CanSeek)
            context.Request.Body.Position = 0;
        var body = await RequestBody.ReadTextAsync(context, Limit).ConfigureAwait(false);
        if (body is [] && context.Features.Get<IFormFeature>()?.Form is { } form)
            body = Encoding.UTF8.GetBytes(string.Join('&', form.Select(field => $"{field.Key}={WebUtility.UrlEncode(field.Value)}")));
        if (JsonFieldsOf(body) is { } fields)
            return fields;

        var text = Encoding.UTF8.GetString(body);
        var isMultipart = text.TrimStart().StartsWith("--", StringComparison.Ordinal);
        var matches = (isMultipart ? Part() : Pair()).Matches(text);
        return matches.Count == 0 && text.Any(char.IsLetterOrDigit)
            ? [new("", text)]
            : [.. matches.Where(match => !IsEmpty(match)).Select(match => new InputField(Text(match, "name"), Text(match, "value")))];

        // A value can also continue on the next line or in a nested element, so it is empty only if the next field or the end follows.
        bool IsEmpty(Match match) =>
            match.Groups["value"].Length == 0 && text.AsSpan(match.Index + match.Length).TrimStart() is [] or ['&', ..] or ['-', '-', ..];

        string Text(Match match, string group) => isMultipart ? match.Groups[group].Value : WebUtility.UrlDecode(match.Groups[group].Value);
    }

    /// <returns>Null unless the body is valid JSON with at least one member.</returns>
    private static List<InputField>? JsonFieldsOf(byte[] body)
    {
        List<InputField>? fields = null;

        // The members that enclose the current one, outermost first.
        List<(int Depth, bool IsFilter)> parents = [];
        var json = new Utf8JsonReader(body, JsonOptions);
        try
        {
            while (json.Read())
            {
                if (json.TokenType != JsonTokenType.PropertyName)
                {
                    while (parents is [.., var last] && last.Depth >= json.CurrentDepth)
                        parents.RemoveAt(parents.Count - 1);
                    continue;
                }

                fields ??= [];
                var name = json.GetString()!;
                if (json.Read() && ValueOf(json) is { Length: > 0 } value)
                {
                    var isDescription = parents.Count > 0 && !parents.Exists(parent => parent.IsFilter);
                    fields.Add(new(name, value, IsIncidental: isDescription || IsEmptyArray(json)));
                }

                if (json.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray)
                    parents.Add((json.CurrentDepth, ScopeParameters.IsFilter(name)));
            }

            return fields;
        }
        catch (Exception malformed) when (malformed is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    // Looks ahead in a copy of the reader.
    private static string? ValueOf(Utf8JsonReader json) =>
        json.TokenType switch
        {
            JsonTokenType.Null => null,
            JsonTokenType.String => json.GetString(),
            JsonTokenType.StartObject => json.Read() && json.TokenType == JsonTokenType.EndObject ? null : "{",
            _ => Encoding.UTF8.GetString(json.ValueSpan),
        };

    private static bool IsEmptyArray(Utf8JsonReader json) =>
        json.TokenType == JsonTokenType.StartArray && json.Read() && json.TokenType == JsonTokenType.EndArray;

    // A field of a form, of XML, or of JSON whose quotes a shell has removed or escaped.
    [GeneratedRegex("""(^|[&?{<,;\n])[ \t\\"']*(?<name>[\w.%\[\]-]+)[ \\"']*[=:>][ \\"']*(?<value>[^&{}<,\\"'\r\n]*)""")]
    private static partial Regex Pair();

    // A field of multipart/form-data: the name in its headers, and the first line of its content.
    [GeneratedRegex("""(?im)^Content-Disposition: *form-data; *name="?(?<name>(?>[^";\r\n]*)).*\n(\S.*\n){0,5}\r?\n(?<value>[^\r\n]*)""")]
    private static partial Regex Part();
}

/// <summary>A field of a query or a body that its route does not read.</summary>
/// <param name="IsIncidental">Whether it is an empty array, or belongs to a nested object that is no filter.</param>
internal readonly record struct InputField(string Name, string Value, bool IsIncidental = false);
