namespace PresenceTracker.Simulator.Measurements;

/// <summary>An experiment that the <c>measure</c> command can run. It uses fixed seeds, so its results are reproducible.</summary>
/// <param name="name">The name on the command line.</param>
/// <param name="method">What a reader needs to understand the results. The class's remarks have the full setup.</param>
internal abstract class Measurement(string name, string title, string method)
{
    public string Name { get; } = name;

    public string Title { get; } = title;

    public string Method { get; } = method;

    /// <param name="progress">Receives a line for each completed step.</param>
    public abstract MeasurementReport Run(Action<string> progress);

    /// <summary>Like <see cref="Run"/>, but includes the slow cases.</summary>
    public virtual MeasurementReport RunInFull(Action<string> progress) => Run(progress);
}

/// <summary>The results of a measurement.</summary>
/// <param name="Figures">The values that are compared with a target.</param>
/// <param name="Tables">The supporting data.</param>
internal sealed record MeasurementReport(ImmutableArray<Figure> Figures, params ImmutableArray<ResultTable> Tables)
{
    public ImmutableArray<Plot> Plots { get; init; } = [];

    /// <summary>Notes that are printed below the results.</summary>
    public ImmutableArray<string> Remarks { get; init; } = [];

    public bool IsMet => Figures.All(figure => figure.IsMet);
}

/// <summary>A measured value and its target.</summary>
/// <param name="Measured">The value, with its unit.</param>
/// <param name="Reference">The corresponding value from theory, a paper or another system.</param>
internal sealed record Figure(string Description, string Measured, string Target, string Reference, bool IsMet)
{
    /// <summary>The explanation to print if the target is missed.</summary>
    public string? WhyMissed { get; init; }

    /// <summary>Whether the target is met, and if not, why.</summary>
    public string Verdict => IsMet ? "met" : $"MISSED: {WhyMissed ?? "the reason is not known."}";
}

internal sealed record ResultTable(string Caption, ImmutableArray<string> Columns, ImmutableArray<ImmutableArray<string>> Rows);
