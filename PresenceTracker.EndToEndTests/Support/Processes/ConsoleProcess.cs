using System.Text.RegularExpressions;

namespace PresenceTracker.EndToEndTests.Support.Processes;

/// <summary>A child process whose standard output the test reads.</summary>
internal class ConsoleProcess(string program, params IEnumerable<string> arguments)
    : ChildProcess(Path.GetFileNameWithoutExtension(program), program, arguments)
{
    /// <summary>Runs a command and returns its output. Fails the test with that output if the exit code is not 0.</summary>
    public static Task<string> ExecuteAsync(string program, params IEnumerable<string> arguments) =>
        ExecuteAsync(TimeSpan.FromMinutes(10), program, arguments);

    /// <param name="timeout">The time after which the process is killed.</param>
    public static async Task<string> ExecuteAsync(TimeSpan timeout, string program, params IEnumerable<string> arguments)
    {
        await using var process = new ConsoleProcess(program, arguments);
        var printed = await process.ReadToEndAsync(timeout);
        Assert.True(await process.ExitedAsync() == 0, printed);
        return printed;
    }

    public async Task<string> NextLineAsync() => (await PrintsAsync("^.*$")).Value;

    /// <summary>Reads lines until one matches.</summary>
    public async Task<Match> PrintsAsync(string pattern, TimeSpan? timeout = null)
    {
        List<string> printed = [];
        using var deadline = new CancellationTokenSource(timeout ?? ResponseTimeout);
        try
        {
            while (await Process.StandardOutput.ReadLineAsync(deadline.Token) is { } line)
            {
                printed.Add(line);
                if (Regex.Match(line, pattern) is { Success: true } match)
                {
                    return match;
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The timeout is reported below, with the output so far.
        }

        throw new TimeoutException(
            $"waited for a line like \"{pattern}\" of {Name}, which {(HasExited ? "has ended" : "still runs")}, and "
                + $"saw:\n{string.Join('\n', printed)}\n{Log}"
        );
    }

    /// <summary>Reads lines until each pattern has matched one, in any order.</summary>
    public async Task PrintsAllAsync(IEnumerable<string> patterns)
    {
        var awaited = patterns.ToList();
        while (awaited.Count > 0)
        {
            var line = await PrintsAsync(string.Join('|', awaited.Select(pattern => $"(?:{pattern})")));
            awaited.RemoveAt(awaited.FindIndex(pattern => Regex.IsMatch(line.Value, pattern)));
        }
    }

    public Task WriteLineAsync(string line) => Process.StandardInput.WriteLineAsync(line);

    /// <summary>Waits for the process to exit, and returns its unread standard output followed by its standard error.</summary>
    public async Task<string> ReadToEndAsync(TimeSpan? timeout = null)
    {
        var printed = await Process.StandardOutput.ReadToEndAsync().WaitAsync(timeout ?? ResponseTimeout);
        await ExitedAsync();
        return printed + string.Join('\n', Lines);
    }
}
