using System.Reflection;
using System.Runtime.InteropServices;

namespace PresenceTracker.EndToEndTests.Support.Processes;

/// <summary>
/// The entry point of a node process. It reads JSON requests from standard input, runs them concurrently, and writes the replies to
/// standard output. It exits when the input ends, so that it cannot outlive the tests.
/// </summary>
internal static class NodeProgram
{
    public static async Task<int> RunAsync()
    {
        await using var output = new StreamWriter(Console.OpenStandardOutput()) { AutoFlush = true };
        var replies = TextWriter.Synchronized(output);

        // Standard output carries the replies, so redirect the log to standard error. Tests include it in their failure messages.
        Console.SetOut(Console.Error);
        await using var commands = new NodeCommands();

        // Akka.NET handles SIGTERM with a coordinated shutdown, but does not exit the process.
        using var termination = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal =>
        {
            signal.Cancel = true;
            _ = EndAsync(commands);
        });
        using var input = new StreamReader(Console.OpenStandardInput());
        while (await input.ReadLineAsync() is { } line)
        {
            var request = JsonSerializer.Deserialize<RequestLine>(line)!;
            _ = Task.Run(async () => replies.WriteLine(JsonSerializer.Serialize(await AnswerAsync(commands, request))));
        }

        // The test has gone, so do not wait for pending requests.
        Environment.Exit(0);
        return 0;
    }

    private static async Task EndAsync(NodeCommands commands)
    {
        await commands.DisposeAsync();
        Environment.Exit(0);
    }

    private static async Task<ReplyLine> AnswerAsync(NodeCommands commands, RequestLine line)
    {
        try
        {
            var method = typeof(NodeCommands).GetMethod(line.Method)!;
            object?[] arguments =
            [
                .. method
                    .GetParameters()
                    .Zip(line.Arguments, (parameter, argument) => ((JsonElement)argument!).Deserialize(parameter.ParameterType)),
            ];
            var reply = method.Invoke(commands, BindingFlags.DoNotWrapExceptions, binder: null, arguments, culture: null);
            if (reply is Task task)
            {
                await task;
                reply = method.ReturnType.GetProperty(nameof(Task<object>.Result))!.GetValue(task);
            }

            return new ReplyLine(line.Number, JsonSerializer.SerializeToElement(reply), Error: null, ErrorType: null);
        }
        catch (Exception error)
        {
            return new ReplyLine(line.Number, Reply: null, error.Message, error.GetType().Name);
        }
    }
}
