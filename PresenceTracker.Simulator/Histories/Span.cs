namespace PresenceTracker.Simulator.Histories;

/// <summary>A time interval, relative to the start of the run.</summary>
internal readonly record struct Span(TimeSpan From, TimeSpan To)
{
    public TimeSpan Length => To - From;

    public bool Overlaps(Span other) => From <= other.To && other.From <= To;

    /// <returns>The overlap. Its length is zero or negative if there is none.</returns>
    public Span Intersect(Span other) => new(From > other.From ? From : other.From, To < other.To ? To : other.To);

    /// <returns>The parts of this span that no other span covers, if they are longer than <paramref name="lengthMin"/>.</returns>
    public IEnumerable<Span> Subtract(IEnumerable<Span> others, TimeSpan lengthMin)
    {
        var from = From;
        foreach (var other in others.Where(Overlaps).OrderBy(other => other.From))
        {
            if (other.From - from > lengthMin)
            {
                yield return new Span(from, other.From);
            }

            from = other.To > from ? other.To : from;
        }

        if (To - from > lengthMin)
        {
            yield return new Span(from, To);
        }
    }

    public override string ToString() => $"{From.TotalSeconds:F2}–{To.TotalSeconds:F2} s";
}
