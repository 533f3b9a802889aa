using System.CommandLine;
using PresenceTracker.Benchmarks.Http;

namespace PresenceTracker.Benchmarks.Commands;

/// <summary>The options of <see cref="ScenariosCommand"/> that only the HTTP benchmarks use.</summary>
internal sealed class HttpOptions
{
    private readonly Option<HttpMode[]> _modes = new("--modes")
    {
        Description = "The requests of the http benchmarks.",
        DefaultValueFactory = _ => Enum.GetValues<HttpMode>(),
        Arity = ArgumentArity.OneOrMore,
        AllowMultipleArgumentsPerToken = true,
    };
    private readonly Option<int> _seconds = ScenariosCommand.NumberOption(
        "--seconds",
        "The duration of each load in the http benchmarks.",
        HttpSetup.SecondsDefault,
        "at least 1",
        seconds => seconds >= 1
    );
    private readonly Option<int> _rounds = ScenariosCommand.NumberOption(
        "--rounds",
        "How often each system gets each load in the http benchmarks.",
        HttpSetup.RoundsDefault,
        "at least 1",
        rounds => rounds >= 1
    );
    private readonly Option<HttpMeta> _meta = new("--meta")
    {
        Description = "The metas of the http benchmarks. Large ones have 2 KB, with escaped non-ASCII text.",
    };
    private readonly Option<bool> _withApiKey = new("--with-api-key") { Description = "Require an API key in the http benchmarks." };
    private readonly Option<bool> _withStore = new("--with-store")
    {
        Description = "In the http benchmarks, also measure servers that have their default store, SQLite.",
    };
    private readonly Option<FileInfo> _otherHost = new Option<FileInfo>("--other-host")
    {
        Description = "The DLL of a second build of the Host, which the http benchmarks measure in the same run.",
    }.AcceptExistingOnly();

    public Option[] All => [_modes, _seconds, _rounds, _meta, _withApiKey, _withStore, _otherHost];

    /// <param name="host">The Host's DLL; null to publish it.</param>
    public HttpSetup Read(ParseResult parsed, FileInfo? host) =>
        new(parsed.GetRequiredValue(_modes), parsed.GetValue(_seconds), parsed.GetValue(_rounds))
        {
            Meta = parsed.GetValue(_meta),
            ApiKey = parsed.GetValue(_withApiKey) ? Guid.NewGuid().ToString("N") : null,
            Host = host?.FullName,
            OtherHost = parsed.GetValue(_otherHost)?.FullName,
            WithStore = parsed.GetValue(_withStore),
        };
}
