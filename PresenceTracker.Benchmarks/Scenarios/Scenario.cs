namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>An end-to-end benchmark. It measures the alternatives in the same run, because ratios carry over to other machines.</summary>
internal abstract class Scenario
{
    /// <summary>The name to pass to <c>--only</c>.</summary>
    public abstract string Name { get; }

    /// <summary>The name of another benchmark that includes this one.</summary>
    public virtual string PartOf => Name;

    public abstract string Title { get; }

    /// <summary>A description that is detailed enough to reproduce the benchmark.</summary>
    public abstract string Method { get; }

    /// <param name="progress">Receives a line at the start of each step.</param>
    public abstract Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress);

    public virtual string TableOf(IReadOnlyList<ScenarioLine> lines) => ResultTableText.Of(lines);
}
