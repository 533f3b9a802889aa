using System.Globalization;
using PresenceTracker.Configuration;
using PresenceTracker.Views;

namespace PresenceTracker;

/// <summary>Selects what a view shows: some keys of a topic, one page of a topic, or the sizes of several topics. Immutable.</summary>
public sealed class ViewQuery
{
    private const int LimitMax = 500;
    private const int TopicsMax = 1_000;
    private const int OverheadBytesPerView = 512;
    private const int OverheadBytesPerName = 48;

    private ViewQuery(ViewKind kind, string? topic) => (Kind, Topic) = (kind, topic);

    internal ViewKind Kind { get; }

    /// <summary>Null for a counts view.</summary>
    internal string? Topic { get; }

    /// <summary>Distinct, and in ordinal order.</summary>
    internal string[] Keys { get; private init; } = [];

    internal string[] Topics { get; private init; } = [];

    internal int Offset { get; private init; }

    internal int Limit { get; private init; }

    internal string? SortBy { get; private init; }

    /// <summary>The most keys or topics that the view can show.</summary>
    internal int ItemsMax => Keys.Length + Topics.Length + Limit;

    /// <summary>An estimate of the memory that an open view uses for this query. The presences that it shows are shared.</summary>
    internal long Bytes => OverheadBytesPerView + Keys.Concat(Topics).Sum(name => OverheadBytesPerName + (name.Length * sizeof(char)));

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
        if (sortBy is not null && !SortValue.IsValidField(sortBy))
            throw new LimitExceededException("sort field", $"'{Excerpt.Of(sortBy)}'", SortValue.ValidFields, nameof(sortBy));

        return new(ViewKind.Page, topic)
        {
            Offset = offset,
            Limit = limit,
            SortBy = sortBy,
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

    /// <summary>Narrows a counts query to some of its topics.</summary>
    internal ViewQuery WithTopics(string[] topics) => new(Kind, Topic) { Topics = topics };

    /// <summary>Narrows a keys query to some of its keys.</summary>
    internal ViewQuery WithKeys(string[] keys) => ForKeys(Topic!, keys);

    internal ViewQuery WithDefaultSort(string? field) => Kind == ViewKind.Page ? ForPage(Topic!, Offset, Limit, SortBy ?? field) : this;

    /// <exception cref="LimitExceededException">A topic or key is empty or too long.</exception>
    internal void CheckNames(PresenceSettings settings)
    {
        Array.ForEach(Topic is null ? Topics : [Topic], settings.CheckTopic);
        Array.ForEach(Keys, settings.CheckKey);
    }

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
}

internal enum ViewKind
{
    Keys,
    Page,
    Counts,
}
