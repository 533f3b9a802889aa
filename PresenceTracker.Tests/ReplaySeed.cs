using System.Globalization;
using System.Runtime.CompilerServices;

namespace PresenceTracker.Tests;

/// <summary>Reads <c>PRESENCE_SEED</c>, which replays one case of a random test. See "Random tests" in testing.md.</summary>
internal static class ReplaySeed
{
    private const string Variable = "PRESENCE_SEED";

    private static string? Text { get; set; }

    /// <summary>The seed of a test that numbers its cases, or null if none is set.</summary>
    public static int? Number =>
        Text is null ? null
        : int.TryParse(Text, CultureInfo.InvariantCulture, out var seed) ? seed
        : throw WrongKind("an integer");

    /// <summary>The seed of a CsCheck property, or null if none is set.</summary>
    public static string? OfProperty =>
        int.TryParse(Text, CultureInfo.InvariantCulture, out _) ? throw WrongKind("a CsCheck seed, such as 0N0XIzNsQ0O2") : Text;

    /// <summary>Arguments for <c>env</c> that pass the seed on, because a child process inherits no <c>PRESENCE_</c> variable.</summary>
    public static IEnumerable<string> ForChildProcess => Number is { } seed ? [$"{Variable}={seed}"] : [];

    /// <summary>Removes the variable, because a Host in this process would reject it as a misspelled <c>PRESENCE_SEEDS</c>.</summary>
    [ModuleInitializer]
    public static void TakeFromEnvironment()
    {
        Text = Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } text ? text : null;
        Environment.SetEnvironmentVariable(Variable, null);
    }

    /// <summary>Returns only the seed to replay if one is set, and otherwise the test's own seeds.</summary>
    public static IEnumerable<int> Or(IEnumerable<int> seeds) => Number is { } seed ? [seed] : seeds;

    /// <summary>Returns the line that a failure prints.</summary>
    /// <param name="test">A part of the test's full name.</param>
    /// <param name="variables">Other variables that the case depends on, each as <c>NAME=value</c>.</param>
    public static string Command(object seed, string test, params string[] variables) =>
        $"Replay: {string.Join(' ', variables.Prepend($"{Variable}={seed}"))} dotnet test --filter {test}";

    private static FormatException WrongKind(string expected) =>
        new($"Invalid {Variable} '{Text}' for this test. Expected {expected}. Use --filter to select the test that printed the seed.");
}
