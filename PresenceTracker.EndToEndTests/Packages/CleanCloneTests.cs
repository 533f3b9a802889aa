using PresenceTracker.Tests.Docs;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>Runs the README's commands in a new clone of the repository.</summary>
public sealed class CleanCloneTests : IDisposable
{
    private static readonly TimeSpan BuildTimeout = TimeSpan.FromMinutes(10);

    private readonly TestFolder _folder = new();
    private readonly HttpClient _http = new();

    public void Dispose()
    {
        _http.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task The_server_the_quick_start_and_the_tool_run()
    {
        await ConsoleProcess.ExecuteAsync("git", "clone", "--quiet", Repository.Root, Path.Combine(_folder.FullName, "presence-tracker"));
        await UserPrograms.IsolatePackagesAsync(_folder.FullName, source: null);
        await RunAsync(Block("dotnet pack").Replace("add source", "add source --configfile nuget.config", StringComparison.Ordinal));
        await RunAsync("dotnet tool install --tool-path tools PresenceTracker.Host");
        Directory.CreateDirectory(Path.Combine(_folder.FullName, "Hello", "wwwroot"));
        foreach (var (file, text) in ManualProgram.All.Single(program => program.Name == "Hello").Files)
            _folder.Write($"Hello/{file}", text);

        await ServeAsync($"cd presence-tracker\n{Block("--project PresenceTracker.Host")}", "serves http", UseServerAsync);
        await ServeAsync("tools/presence-tracker", "serves http", UseServerAsync);
        await ServeAsync(Block("--project Hello").Split(" --urls")[0], "Application started", UseQuickStartAsync);
    }

    private static string Block(string part) =>
        Example
            .In("README.md")
            .First(example => example.Language == "sh" && example.Text.Contains(part, StringComparison.Ordinal))
            .Text.Trim();

    private static async Task JoinAsync(string url)
    {
        await using var ann = new HubConnectionBuilder().WithUrl($"{url}/hubs/presence").Build();
        await ann.StartAsync().InTime();
        await ann.InvokeAsync("Join", "lobby", "ann", null).InTime();
        Assert.True((await ann.InvokeAsync<JsonElement>("List", "lobby").InTime()).TryGetProperty("ann", out _));
    }

    private async Task UseServerAsync(string url)
    {
        var printed = await RunAsync(Block("curl ").Replace("http://127.0.0.1:5000", url, StringComparison.Ordinal));
        Assert.Contains("\"alice\":{\"metas\":[{\"device\":\"phone\"", printed, StringComparison.Ordinal);
        Assert.Contains("<script", await _http.GetStringAsync(url), StringComparison.Ordinal);
        await JoinAsync(url);
    }

    private async Task UseQuickStartAsync(string url)
    {
        Assert.Contains("Online:", await _http.GetStringAsync(url), StringComparison.Ordinal);
        Assert.NotEmpty(await _http.GetStringAsync($"{url}/_content/PresenceTracker.SignalR/presence-tracker-client/elements.js"));
        await JoinAsync(url);
    }

    private async Task ServeAsync(string command, string ready, Func<string, Task> use)
    {
        var url = $"http://127.0.0.1:{FreePorts.Take()}";
        await using var shell = new ConsoleProcess("setsid", Shell($"{command} --urls {url}"));
        try
        {
            await shell.PrintsAsync(ready, BuildTimeout);
            await use(url);
        }
        finally
        {
            if (shell.HasGroup())
                shell.InterruptGroup();
        }

        await shell.ExitedAsync();
    }

    // The output goes through a file, because a compiler server that the commands start would keep a pipe open.
    private Task<string> RunAsync(string commands) =>
        ConsoleProcess.ExecuteAsync(BuildTimeout, "setsid", Shell($"trap 'cat log' EXIT\n({commands}) >log 2>&1"));

    private string[] Shell(string commands) => ["env", "-C", _folder.FullName, "MSBUILDDISABLENODEREUSE=1", "bash", "-ec", commands];
}
