using System.Text.Json;

namespace PresenceTracker.Protocol.Presences;

/// <summary>
/// A fast check that the unescaped member names of a small JSON object are distinct and not reserved, as in nearly every meta. If the check
/// is unsure, the parser decides, which takes twice as long as all other work to accept a meta. Together with finding a batch's topics by
/// hash in <c>TopicTable</c>, this halves the initial synchronization of a node.
/// </summary>
internal ref struct MemberNames(ReadOnlySpan<byte> json, Span<MemberNames.Name> open)
{
    /// <summary>The most names that the currently open objects may have together.</summary>
    public const int CountMax = 32;

    private readonly ReadOnlySpan<byte> _json = json;
    private readonly Span<Name> _open = open;
    private int _count;
    private bool _needsFullCheck;

    /// <summary>Whether the text is an object without duplicate or reserved members. Also false if the check is unsure.</summary>
    public readonly bool ArePlain => !_needsFullCheck;

    public void Visit(ref readonly Utf8JsonReader reader)
    {
        if (reader.CurrentDepth == 0 && reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.EndObject))
        {
            _needsFullCheck = true;
        }
        else if (reader.TokenType == JsonTokenType.EndObject)
        {
            while (_count > 0 && _open[_count - 1].Depth > reader.CurrentDepth)
            {
                _count--;
            }
        }
        else if (reader.TokenType == JsonTokenType.PropertyName && !_needsFullCheck)
        {
            _needsFullCheck = reader.ValueIsEscaped || _count == CountMax || !IsNew(reader.ValueSpan, reader.CurrentDepth);
            if (!_needsFullCheck)
            {
                _open[_count++] = new Name((int)reader.TokenStartIndex + 1, reader.ValueSpan.Length, reader.CurrentDepth);
            }
        }
    }

    private readonly bool IsNew(ReadOnlySpan<byte> name, int depth)
    {
        for (var i = _count - 1; i >= 0 && _open[i].Depth == depth; i--)
        {
            if (_json.Slice(_open[i].Start, _open[i].Length).SequenceEqual(name))
            {
                return false;
            }
        }

        return !name.StartsWith("phx_ref"u8);
    }

    /// <summary>The position of a name in the text, and the depth of its object.</summary>
    internal readonly record struct Name(int Start, int Length, int Depth);
}
