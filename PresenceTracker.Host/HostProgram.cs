using System.Reflection;
using System.Runtime.InteropServices;
using System.Text.Json;
using PresenceTracker.Errors;
using PresenceTracker.Host.Tokens;

namespace PresenceTracker.Host;

/// <summary>The life of the process: what cannot start says why in one line, and the exit code is not 0.</summary>
internal static class HostProgram
{
    public const string Name = "PresenceTracker";

    private const int Failed = 1;

    // Until the process has ended: .NET calls ours last, after that of Akka.NET, which waits for the end of the actor system, and a signal
    // may come twice.
    private static PosixSignalRegistration[] _signals = [];

    public static string Version { get; } =
        typeof(HostProgram).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')[0];

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (arguments.Contains(HostArguments.Help))
        {
            Console.WriteLine(HostArguments.HelpText());
            return 0;
        }

        if (arguments.Contains(HostArguments.Version))
        {
            Console.WriteLine($"{Name} {Version}");
            return 0;
        }

        return arguments is [TokenCommand.Name, .. var rest] ? await RunTokenCommandAsync(rest) : await StartAndServeAsync(arguments);
    }

    private static async Task<int> RunTokenCommandAsync(string[] arguments)
    {
        var isCheck = arguments.Contains(TokenCheck.Switch);
        try
        {
            if (isCheck)
            {
                // Reading from a terminal would look like a hang, and terminals truncate long lines.
                var input = Console.IsInputRedirected ? Console.OpenStandardInput() : Stream.Null;
                return await TokenCheck.RunAsync([.. arguments.Where(argument => argument != TokenCheck.Switch)], input, Console.Out)
                    ? 0
                    : Failed;
            }

            Console.WriteLine(TokenCommand.Run(arguments));
            return 0;
        }
        catch (Exception fault)
        {
            await Console.Error.WriteLineAsync($"{Name} cannot {(isCheck ? "check" : "create")} a token: {OneLine(fault)}");
            return Failed;
        }
    }

    private static async Task<int> StartAndServeAsync(string[] arguments)
    {
        // From the beginning: the application takes them only once it starts.
        var stop = new CancellationTokenSource();
        _signals =
        [
            .. _signals,
            PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop),
            PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop),
        ];
        var hasStarted = false;
        try
        {
            await using var app = HostApplication.Build(arguments);
            await using var ended = stop.Token.Register(app.Lifetime.StopApplication);
            try
            {
                await HostApplication.StartAsync(app);
            }
            catch (Exception) when (stop.IsCancellationRequested || app.Lifetime.ApplicationStopping.IsCancellationRequested)
            {
                // What was still to start gives up in its own way; it was asked to.
                return 0;
            }

            hasStarted = true;
            await app.WaitForShutdownAsync();
            return app.Services.GetRequiredService<Tracker>().HasFailed ? Failed : 0;
        }
        catch (Exception fault)
        {
            await Console.Error.WriteLineAsync($"{Name} {(hasStarted ? "did not shut down cleanly" : "cannot start")}: {OneLine(fault)}");
            return Failed;
        }

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stop.Cancel();
        }
    }

    /// <summary>Ours say all in their message; others say in those of their causes what exactly was wrong.</summary>
    private static string OneLine(Exception refused)
    {
        var text = refused.Message;
        if (refused is not (HostStartException or PresenceException))
        {
            for (var cause = refused.InnerException; cause is not null; cause = cause.InnerException)
            {
                // .NET counts the lines of a file from 0, and names the place at the end.
                var message = cause is JsonException { LineNumber: { } line }
                    ? $"Line {line + 1}: {cause.Message.Split(" LineNumber:")[0]}"
                    : cause.Message;
                text += text.Contains(message, StringComparison.Ordinal) ? "" : " " + message;
            }
        }

        return text.ReplaceLineEndings(" ");
    }
}
