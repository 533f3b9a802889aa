using System.Runtime.Loader;
using System.Xml.Linq;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using PresenceTracker.Tests.SignalR.Sessions.Model;

namespace PresenceTracker.Tests.SignalR.Sessions;

/// <summary>The session's state machine under a seeded checker. Set <c>PRESENCE_SEED</c> to replay one history.</summary>
public sealed class SessionModelTests
{
    private const int QuickSeeds = 2_000;

    [Fact]
    public void The_session_keeps_its_rules_in_random_histories() => AssertSeedsPass(ReplaySeed.Or(Enumerable.Range(1, QuickSeeds)));

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public void The_session_keeps_its_rules_in_100000_random_histories() => AssertSeedsPass(Enumerable.Range(1, 100_000));

    /// <summary>Each bug replaces one piece of the core's source code.</summary>
    [Theory]
    [Trait(Suite.Name, Suite.Slow)]
    // A call that is being authorized survives a revocation, and its feed starts before the recheck.
    [InlineData(
        "foreach (var slot in _slots.Values)\n            slot.Invalidate();",
        "foreach (var slot in _slots.Values) if (slot is not { Grant: null, Attempt.Phase: AttemptPhase.Asking }) slot.Invalidate();",
        "Data was sent on an outdated answer"
    )]
    // A revocation closes the connection if another topic's call is waiting.
    [InlineData(
        "var isRejection =",
        "if (attempt.Call is null && core.Slots.Values.Any(other => other._calls.Count > 0)) { core.Close(Refusal.CheckFailed); return; }"
            + "var isRejection =",
        "The connection was closed without a request"
    )]
    // The timeout of an earlier load of the hidden keys counts.
    [InlineData("if (epoch != Epoch)", "if (epoch != Epoch && keys is not null)", "An outdated load of hidden keys had an effect")]
    // A join that waits for a limit keeps its answer.
    [InlineData(
        "if (Attempt is not null && !IsWriting)",
        "if (Attempt is not null && !IsWriting && (Attempt.Phase != AttemptPhase.Preparing || core.CloseReason is not null))",
        "A presence was written with an outdated visibility"
    )]
    // Keys for which the budget has run out are not checked again.
    [InlineData("TryBeginCall() || TryBeginContinuation()", "TryBeginCall()", "An allowed key was never shown")]
    // A rejection from an earlier epoch counts as an answer.
    [InlineData("Keep(previous.Rejected, _undecided);", "Keep(previous.Rejected, _rejected);", "An allowed key was never shown")]
    public void The_checker_finds_a_planted_bug(string text, string replacement, string rule)
    {
        var findViolation = CompileWith(text, replacement);

        Assert.Contains(rule, Enumerable.Range(1, QuickSeeds).Select(seed => findViolation(seed)?.Split('\n')[0]));
    }

    private static void AssertSeedsPass(IEnumerable<int> seeds)
    {
        foreach (var seed in seeds)
        {
            if (SessionSimulation.FindViolation(seed) is { } violation)
                Assert.Fail($"{ReplaySeed.Command(seed, nameof(The_session_keeps_its_rules_in_random_histories))}\n{violation}");
        }
    }

    /// <summary>
    /// Compiles a copy of the core and the simulation. It has this assembly's name, which gives it access to internal types.
    /// </summary>
    private static Func<int, string?> CompileWith(string text, string replacement)
    {
        string[] folders = ["PresenceTracker.SignalR/Sessions/Core", "PresenceTracker.Tests/SignalR/Sessions/Model"];
        var sources = folders
            .SelectMany(folder => Directory.GetFiles(Path.Combine(Repository.Root, folder)))
            .Select(file => File.ReadAllText(file).ReplaceLineEndings("\n"))
            .ToList();
        Assert.Single(sources, source => source.Contains(text, StringComparison.Ordinal));
        var usings = XDocument
            .Load(Path.Combine(Repository.Root, "PresenceTracker.SignalR/PresenceTracker.SignalR.csproj"))
            .Descendants("Using")
            .Where(element => element.Attribute("Alias") is null)
            .Select(element => element.Attribute("Include")!.Value)
            .Concat([
                "System",
                "System.Collections.Generic",
                "System.Collections.Immutable",
                "System.IO",
                "System.Linq",
                "System.Threading",
                "System.Threading.Tasks",
            ]);
        sources.Add(string.Concat(usings.Select(name => $"global using {name};")));

        var self = typeof(SessionSimulation).Assembly;
        using var image = new MemoryStream();
        var result = CSharpCompilation
            .Create(
                self.GetName().Name,
                sources.Select(source => CSharpSyntaxTree.ParseText(source.Replace(text, replacement), new(LanguageVersion.Latest))),
                CompilerInputs.References.Where(reference => reference.Display != self.Location),
                new(OutputKind.DynamicallyLinkedLibrary)
            )
            .Emit(image);
        Assert.DoesNotContain(result.Diagnostics, found => found.Severity == DiagnosticSeverity.Error);

        image.Position = 0;
        var simulation = new AssemblyLoadContext("planted bug").LoadFromStream(image).GetType(typeof(SessionSimulation).FullName!)!;
        return simulation.GetMethod(nameof(SessionSimulation.FindViolation))!.CreateDelegate<Func<int, string?>>();
    }
}
