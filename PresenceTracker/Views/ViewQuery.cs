using System.Globalization;
using PresenceTracker.Configuration;
using PresenceTracker.Views;
using PresenceTracker.Views.Search;

namespace PresenceTracker;

/// <summary>Selects what a view shows: some keys of a topic, one page of a topic, or the sizes of several topics. Immutable.</summary>
public sealed class ViewQuery
{
    private const int LimitMax = 500;
    private const int TopicsMax = 1_000;
    private const int PreviewMax = 10;
    private const int OverheadBytesPerView = 512;
    private const int OverheadBytesPerName = 48;

    private ViewQuery(ViewKind kind, string? topic) => (Kind, Topic) = (kind, topic);

    internal ViewKind Kind { get; }

    /// <summary>Null for a counts view.</summary>
    internal string? Topic { get; }

    /// <summary>Distinct, and in ordinal order.</summary>
    internal string[] Keys { get; private init; } = [];

    internal string[] Topics { get; private set; } = [];

    internal int Offset { get; private init; }

    internal int Limit { get; private init; }

    internal IndexDefinition Index { get; private set; }

    internal string? Prefix { get; private set; }

    internal string? Search { get; private set; }

    internal string? Group { get; private set; }

    internal string? Anchor { get; private set; }

    /// <summary>The row of a page that keeps its key; null if the page keeps its offset instead.</summary>
    internal int? AnchorRow { get; private set; }

    /// <summary>The number of keys that a counts view shows of each topic; zero for none.</summary>
    internal int Preview { get; private set; }

    /// <summary>Whether the query can show users that its keys, offset and limit alone would not.</summary>
    internal bool IsExtended => Preview > 0 || AnchorRow is not null || (Prefix ?? Search ?? Group) is not null;

    /// <summary>The most keys or topics that the view can show.</summary>
    internal int ItemsMax => Keys.Length + (Topics.Length * Math.Max(1, Preview)) + Limit;

    /// <summary>An estimate of the memory that an open view uses for this query. The presences that it shows are shared.</summary>
    internal long Bytes =>
        OverheadBytesPerView
        + (Topics.Length * Preview * OverheadBytesPerName)
        + Keys.Concat<string?>([.. Topics, Prefix, Search, Group, Anchor])
            .OfType<string>()
            .Sum(name => OverheadBytesPerName + (name.Length * sizeof(char)));

    /// <summary>Selects the presences of some keys in a topic, such as a user's friends. Keys that are offline are omitted.</summary>
    public static ViewQuery ForKeys(string topic, IEnumerable<string> keys)
    {
        ArgumentNullException.ThrowIfNull(topic);
        ArgumentNullException.ThrowIfNull(keys);
        return new(ViewKind.Keys, topic) { Keys = [.. keys.Distinct().Order(StringComparer.Ordinal)] };
    }

    /// <summary>Selects one page of a topic's keys with their presences, and the total number of keys.</summary>
    /// <param name="offset">The number of keys to skip. At least 0.</param>
    /// <param name="limit">The most keys on the page, from 1 to 500.</param>
    /// <param name="sortBy">
    /// The meta field to sort by, such as <c>name</c> or <c>user.name</c>. Numbers come first, then text (ignoring case and accents), then
    /// Booleans, then keys without the field. A key with several presences sorts by its lowest value. Null sorts by key, in ordinal order.
    /// </param>
    /// <exception cref="LimitExceededException">An argument is outside its range.</exception>
    public static ViewQuery ForPage(string topic, int offset, int limit, string? sortBy = null)
    {
        ArgumentNullException.ThrowIfNull(topic);
        CheckRange(nameof(offset), offset, 0, int.MaxValue);
        CheckRange(nameof(limit), limit, 1, LimitMax);
        return new(ViewKind.Page, topic)
        {
            Offset = offset,
            Limit = limit,
            Index = new() { SortBy = CheckField("sort field", sortBy, nameof(sortBy)) },
        };
    }

    /// <summary>Selects the number of keys and presences in each of several topics.</summary>
    /// <exception cref="LimitExceededException">There are more than 1,000 topics.</exception>
    public static ViewQuery ForCounts(IEnumerable<string> topics)
    {
        ArgumentNullException.ThrowIfNull(topics);
        string[] distinct = [.. topics.Distinct()];
        CheckRange(nameof(topics), distinct.Length, 0, TopicsMax);
        return new(ViewKind.Counts, topic: null) { Topics = distinct };
    }

    /// <summary>Selects the sizes of several topics, and the first keys of each with their presences.</summary>
    /// <param name="preview">The most keys of each topic, from 1 to 10.</param>
    /// <param name="sortBy">The meta field to sort by, as for a page. Null sorts by key.</param>
    /// <exception cref="LimitExceededException">There are more than 1,000 topics, or an argument is outside its range.</exception>
    public static ViewQuery ForCounts(IEnumerable<string> topics, int preview, string? sortBy = null)
    {
        CheckRange(nameof(preview), preview, 1, PreviewMax);
        var query = ForCounts(topics);
        (query.Preview, query.Index) = (preview, new() { SortBy = CheckField("sort field", sortBy, nameof(sortBy)) });
        return query;
    }

    /// <summary>Narrows a page to the keys whose sort field starts with a text, ignoring case and accents.</summary>
    /// <param name="prefix">At most 256 characters. Null or empty selects all keys.</param>
    /// <exception cref="LimitExceededException">The prefix is too long.</exception>
    /// <exception cref="InvalidOperationException">The query is not a page.</exception>
    public ViewQuery WithPrefix(string? prefix) => CopyPage(page => page.Prefix = CheckText(nameof(prefix), prefix, Collation.LengthMax));

    /// <summary>
    /// Narrows a page to 100 keys in whose sort field each word of a text begins a word or a part of one, ignoring case and accents. For
    /// example, "doe j" finds Jane Doe, and "knight" finds DarkKnight42. Keys that match with their whole value come first, then those
    /// that match with whole words, and then those that have a different word for each word of the text.
    /// <see cref="ViewSnapshot.HasMore"/> reports whether further keys can match.
    /// </summary>
    /// <remarks>
    /// <para>Spaces and punctuation separate words, and an emoji is a word. The first 256 characters of a value are searched, with at most
    /// 32 parts and joined forms of up to 32 characters each. A search for one word, without a group or a prefix, always finds its first
    /// 100 matches. Other searches can stop earlier in a large topic, and then set <see cref="ViewSnapshot.HasMore"/>.</para>
    /// <para>The form of apostrophes, quotes, dashes and spaces is ignored. So are character width, styled letters, the script of digits,
    /// and the difference between hiragana and katakana. Letters that the culture treats as equal always match.</para>
    /// <list type="bullet">
    /// <item>Latin: ı, ə and þ match i, e and th, unless the culture has such letters, like <c>tr</c>, <c>az</c> or <c>is</c>.</item>
    /// <item>Arabic script: vowel marks, the tatweel and a hamza on a letter are ignored. Teh marbuta matches heh, alef maksura matches
    /// yeh, and the Persian, Urdu and Kurdish forms of yeh, kaf and heh match the Arabic ones. With the cultures ar, ckb, fa, ks, ps, sd,
    /// ug and ur, prefixes and the sort order follow only that language's rules, whereas a search still accepts these spellings.</item>
    /// <item>Hebrew: points are ignored, and final letters match the regular ones.</item>
    /// <item>Indic scripts: the nukta and nasal signs are ignored. Long i and u match the short ones in Devanagari, Bengali, Gujarati and
    /// Telugu, and other common Hindi spellings match too.</item>
    /// <item>Korean: a name matches after every keystroke on the two-set keyboard. Trailing Cheonjiin dots are ignored.</item>
    /// <item>Japanese: up to three lowercase Latin consonants after the last kana or kanji are ignored.</item>
    /// <item>Thai and Lao: with ICU, a leading vowel matches only together with the next consonant.</item>
    /// </list>
    /// </remarks>
    /// <param name="search">At most 256 characters. Null, or a text without words, selects all keys.</param>
    /// <exception cref="LimitExceededException">The text is too long.</exception>
    /// <exception cref="InvalidOperationException">The query is not a page.</exception>
    public ViewQuery WithSearch(string? search) => CopyPage(page => page.Search = CheckText(nameof(search), search, Collation.LengthMax));

    /// <summary>
    /// Groups the keys of a page's topic by a meta field, for <see cref="WithGroup"/> and <see cref="ViewSnapshot.Groups"/>. A key with
    /// several presences belongs to the first of their groups in ordinal order.
    /// </summary>
    /// <param name="field">For example <c>role</c> or <c>user.role</c>. Null for no groups.</param>
    /// <exception cref="LimitExceededException">The argument is not the name of one field.</exception>
    /// <exception cref="InvalidOperationException">The query is not a page.</exception>
    public ViewQuery WithGroupBy(string? field) =>
        CopyPage(page => page.Index = Index with { GroupBy = CheckField("group field", field, nameof(field)) });

    /// <summary>Narrows a page to the keys whose group field has exactly this value.</summary>
    /// <param name="group">At most 128 characters. Null or empty selects all keys.</param>
    /// <exception cref="LimitExceededException">The value is too long.</exception>
    /// <exception cref="InvalidOperationException">The query is not a page.</exception>
    public ViewQuery WithGroup(string? group) =>
        CopyPage(page => page.Group = CheckText(nameof(group), group, IndexDefinition.GroupLengthMax));

    /// <summary>Makes a page keep its rows when keys join or leave above it. <see cref="ViewSnapshot.Offset"/> changes instead.</summary>
    /// <param name="anchor">The key to show in the row. If it is null or not listed, the page starts at the query's offset.</param>
    /// <param name="anchorRow">The row that keeps its key, from 0 to one less than the page's limit.</param>
    /// <exception cref="LimitExceededException">The row is not on the page.</exception>
    /// <exception cref="InvalidOperationException">The query is not a page.</exception>
    public ViewQuery WithAnchor(string? anchor, int anchorRow = 0) =>
        CopyPage(page =>
        {
            CheckRange(nameof(anchorRow), anchorRow, 0, Limit - 1);
            (page.Anchor, page.AnchorRow) = (anchor, anchorRow);
        });

    /// <summary>Sorts and searches the text of the sort field by the rules of a language.</summary>
    /// <param name="culture">A name such as <c>sv</c> or <c>tr-TR</c>. Null selects the default order.</param>
    /// <exception cref="LimitExceededException">The culture is unknown, or .NET runs without ICU.</exception>
    public ViewQuery WithCulture(string? culture) =>
        Collation.Find(culture) is { } collation
            ? Copy(query => query.Index = Index with { Collation = collation })
            : throw new LimitExceededException("culture", $"'{Excerpt.Of(culture!)}'", Collation.ValidCultures, nameof(culture));

    /// <summary>Narrows a counts query to some of its topics.</summary>
    internal ViewQuery WithTopics(string[] topics) => Copy(query => query.Topics = topics);

    /// <summary>Narrows a keys query to some of its keys.</summary>
    internal ViewQuery WithKeys(string[] keys) => ForKeys(Topic!, keys);

    /// <summary>Fills in the fields and the culture that the query leaves open.</summary>
    /// <exception cref="LimitExceededException">A prefix, a search or a group has no field to apply to.</exception>
    internal ViewQuery Resolve(IndexDefinition defaults)
    {
        var index = new IndexDefinition(
            Index.SortBy ?? defaults.SortBy,
            Index.GroupBy ?? defaults.GroupBy,
            new(Index.Collation.Rules ?? defaults.Collation.Rules)
        );
        if (Prefix is not null && index.SortBy is null)
            throw new LimitExceededException("prefix", $"'{Excerpt.Of(Prefix)}'", "no prefix, because no sort field is set", "SortBy");
        if (Search is not null && index.SortBy is null)
            throw new LimitExceededException("search", $"'{Excerpt.Of(Search)}'", "no search, because no sort field is set", "SortBy");
        if (Group is not null && index.GroupBy is null)
            throw new LimitExceededException("group", $"'{Excerpt.Of(Group)}'", "no group, because no group field is set", "GroupBy");

        // A preview has no groups, but takes the whole definition so that it shares the index of the topic's pages.
        var usesIndex = Kind == ViewKind.Page || (Preview > 0 && index.SortBy is not null);
        return Copy(query => query.Index = usesIndex ? index : default);
    }

    internal PageFilter ToFilter() =>
        new(
            Group,
            Prefix is null ? null : SortValue.OfPrefix(TypedText.TrimUnfinished(Prefix), Index.Collation),
            Search is null ? null : WordQuery.Of(Search, Index.Collation)
        );

    /// <exception cref="LimitExceededException">A topic or key is empty or too long.</exception>
    internal void CheckNames(PresenceSettings settings)
    {
        Array.ForEach(Topic is null ? Topics : [Topic], settings.CheckTopic);
        Array.ForEach(Keys, settings.CheckKey);
        if (Anchor is not null)
            settings.CheckKey(Anchor);
    }

    private static string? CheckField(string name, string? field, string parameter) =>
        field is null || SortValue.IsValidField(field)
            ? field
            : throw new LimitExceededException(name, $"'{Excerpt.Of(field)}'", SortValue.ValidFields, parameter);

    private static string? CheckText(string name, string? text, int lengthMax) =>
        string.IsNullOrEmpty(text) ? null
        : text.Length <= lengthMax ? text
        : throw new LimitExceededException(name, $"{text.Length} characters", $"at most {lengthMax} characters", $"the parameter {name}")
        {
            Code = PresenceErrorCode.LimitExceeded,
        };

    private static void CheckRange(string name, int value, int min, int max)
    {
        if (value < min || value > max)
        {
            throw new LimitExceededException(name, value.ToString(CultureInfo.InvariantCulture), $"{min} to {max}", $"the parameter {name}")
            {
                Code = value < min ? PresenceErrorCode.InvalidRequest : PresenceErrorCode.LimitExceeded,
            };
        }
    }

    private ViewQuery CopyPage(Action<ViewQuery> change) =>
        Kind == ViewKind.Page
            ? Copy(change)
            : throw new InvalidOperationException("Only a page can have a prefix, a search, groups or an anchor.");

    private ViewQuery Copy(Action<ViewQuery> change)
    {
        var copy = (ViewQuery)MemberwiseClone();
        change(copy);
        return copy;
    }
}

internal enum ViewKind
{
    Keys,
    Page,
    Counts,
}
