using System.Text.Encodings.Web;
using CsCheck;

namespace PresenceTracker.Tests.Protocol.Presences;

public sealed class MetaTests
{
    private static readonly JsonSerializerOptions Indented = new() { WriteIndented = true };
    private static readonly JsonSerializerOptions Relaxed = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    [Theory]
    [InlineData("""{"a":"\ud800"}""")]
    [InlineData("""{"\ud800":1}""")]
    [InlineData("""{"a":["\udc00\ud800"]}""")]
    [InlineData("""{"a":1e999999}""")]
    [InlineData("""{"a":1E-99999}""")]
    [InlineData("""{"a":1,"a":1}""")]
    [InlineData("""{"a":1,"\u0061":1}""")]
    [InlineData("""{"phx_ref":1}""")]
    [InlineData("""{"phx\u005fref_prev":1}""")]
    [InlineData("""{"a":1} x""")]
    [InlineData("[]")]
    [InlineData("")]
    public void Malformed_ambiguous_or_reserved_JSON_is_rejected(string json)
    {
        Assert.Null(Meta.TryParse(json, out var error));
        Assert.NotNull(error);
    }

    [Theory]
    [InlineData(new byte[] { (byte)'{', (byte)'"', 0xFF, (byte)'"', (byte)':', (byte)'1', (byte)'}' })]
    [InlineData(new byte[] { (byte)'{', (byte)'"', (byte)'a', (byte)'"', (byte)':', (byte)'"', 0xC3, (byte)'"', (byte)'}' })]
    public void Invalid_UTF8_is_rejected(byte[] utf8) => Assert.Null(Meta.TryParse(utf8, out _));

    [Theory]
    [InlineData(" {\t\"a b\" :\r\n[ 1.10 , 1E+2, 12345678901234567890 ] } ", """{"a b":[1.10,1E+2,12345678901234567890]}""")]
    [InlineData("""{"\u0061": "caf\u00E9 \ud83d\ude00 \u003c\/"}""", """{"a":"café 😀 </"}""")]
    [InlineData(
        """{"a": "\u0022 \u005C \u000a \u0001 \t", "b": "\\", "c": "\\u0061"}""",
        """{"a":"\" \\ \n \u0001 \t","b":"\\","c":"\\u0061"}"""
    )]
    [InlineData("{ }", "{}")]
    public void Text_loses_its_whitespace_and_optional_escapes_and_keeps_its_digits(string json, string expected) =>
        Assert.Equal(expected, Meta.TryParse(json, out _)!.ToString());

    [Fact]
    public void Compact_text_has_the_same_value_however_it_was_spelled()
    {
        var text = Gen.OneOf("a", " ", "é", "😀", "\"", "\\", "/", "\n", "\0", "\u2028", "\\u0061", new string('x', 300)).Array[0, 6];
        text.Select(pieces => string.Concat(pieces))
            .ForAll(value =>
            {
                var members = new Dictionary<string, string[]> { [value] = [value, value] };
                var indented = JsonSerializer.Serialize(members, Indented);
                var meta = Meta.TryParse(indented, out _)!;

                Assert.Equal(members, JsonSerializer.Deserialize<Dictionary<string, string[]>>(meta.Utf8.Span));
                Assert.Equal(meta.ToString(), Meta.TryParse(JsonSerializer.Serialize(members, Relaxed), out _)!.ToString());
            });
    }

    [Fact]
    public void Every_accepted_meta_can_be_compared_structurally()
    {
        var text = Gen.OneOf("a", "ü", "\\ud83d", "\\ude00", "\\ud83d\\ude00", "\\n", "")
            .Array[0, 3]
            .Select(pieces => '"' + string.Concat(pieces) + '"');
        var number = Gen.OneOf("0", "-1", "0.10", "1e2", "1e9999", "-0.1E-9999", "1e99999", "1e999999", "1e+2147483648");
        var value = Gen.OneOf(text, number, text.Select(inner => $"[{inner},null]"), text.Select(inner => $"{{{inner}:true}}"));
        Gen.Select(text, value)
            .Array[0, 3]
            .Select(members => "{" + string.Join(',', members.Select(member => $"{member.Item1}:{member.Item2}")) + "}")
            .ForAll(json =>
            {
                var meta = Meta.TryParse(json, out _);
                var reformatted = Meta.TryParse(" " + json, out _);
                Assert.True(meta is null ? reformatted is null : meta.StructurallyEquals(reformatted!));
            });
    }

    /// <summary>Compares the fast check for duplicate names with System.Text.Json, for objects of varying size and depth.</summary>
    [Fact]
    public void Only_objects_without_duplicate_or_reserved_members_are_accepted()
    {
        var name = Gen.OneOf("a", "ab", "b", "\\u0061", "phx_ref", "phx_refs")
            .Select(Gen.Int[0, 3], (text, number) => number == 0 ? text : text + number);
        var value = Gen.Recursive<string>(
            (depth, inner) =>
                depth == 3
                    ? Gen.Const("1")
                    : Gen.OneOf(Gen.Const("1"), inner.Array[0, 2].Select(items => $"[{string.Join(',', items)}]"), ObjectOf(name, inner, 3))
        );
        var plain = ObjectOf(Gen.Int[0, 2000].Select(number => $"n{number}"), Gen.OneOf("1", "{\"n1\":2}"), 40);
        Gen.OneOf(ObjectOf(name, value, 4), plain, value)
            .ForAll(json => Assert.Equal(IsObjectWithUniqueUnreservedNames(json), Meta.TryParse(json, out _) is not null));
    }

    private static Gen<string> ObjectOf(Gen<string> name, Gen<string> value, int membersMax) =>
        Gen.Select(name, value)
            .Array[0, membersMax]
            .Select(members => "{" + string.Join(',', members.Select(member => $"\"{member.Item1}\":{member.Item2}")) + "}");

    private static bool IsObjectWithUniqueUnreservedNames(string json)
    {
        try
        {
            using var document = JsonDocument.Parse(json, new JsonDocumentOptions { AllowDuplicateProperties = false });
            return document.RootElement.ValueKind == JsonValueKind.Object && !document.RootElement.TryGetProperty("phx_ref", out _);
        }
        catch (JsonException)
        {
            return false;
        }
    }
}
