using System.Reflection;
using System.Runtime.InteropServices;
using System.Text.Json;
using PresenceTracker.Errors;
using PresenceTracker.Host.Tokens;

namespace PresenceTracker.Host;

/// <summary>The entry point. A failure is reported as one line on standard error, with a nonzero exit code.</summary>
internal static class HostProgram
{
    public const string Name = "PresenceTracker";

    private const int Failed = 1;

    // Kept until the process exits. A signal can arrive twice, and .NET calls our handler only after that of Akka.NET, which waits for the
    // actor system to terminate.
    private static PosixSignalRegistration[] _signals = [];

#pragma warning disable RS0030 // The server is the application, so it chooses the clock for tokens and certificates.
    public static TimeProvider Clock => TimeProvider.System;
#pragma warning restore RS0030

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

        return arguments switch
        {
            [TokenCommand.Name, .. var rest] => await RunTokenCommandAsync(rest),
            [SchemaCommand.Name, .. var rest] => await RunSchemaCommandAsync(rest),
            _ => await StartAndServeAsync(arguments),
        };
    }

    private static async Task<int> RunSchemaCommandAsync(string[] arguments)
    {
        try
        {
            Console.WriteLine(SchemaCommand.Run(arguments));
            return 0;
        }
        catch (HostStartException error)
        {
            await Console.Error.WriteLineAsync($"{Name} cannot print the schema: {OneLine(error)}");
            return Failed;
        }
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
        catch (Exception error)
        {
            await Console.Error.WriteLineAsync($"{Name} cannot {(isCheck ? "check" : "create")} a token: {OneLine(error)}");
            return Failed;
        }
    }

    private static async Task<int> StartAndServeAsync(string[] arguments)
    {
        // Handle signals from the beginning, because ASP.NET Core registers its handlers only when the application starts.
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
            await using var stopRegistration = stop.Token.Register(app.Lifetime.StopApplication);
            try
            {
                await HostApplication.StartAsync(app);
            }
            catch (Exception) when (stop.IsCancellationRequested || app.Lifetime.ApplicationStopping.IsCancellationRequested)
            {
                // Shutdown was requested during startup. Components abort with various exceptions, none of which is a failure.
                return 0;
            }

            hasStarted = true;
            await Task.Delay(Timeout.InfiniteTimeSpan, Clock, app.Lifetime.ApplicationStopping)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await app.StopAsync();
            return app.Services.GetRequiredService<Tracker>().HasFailed ? Failed : 0;
        }
        catch (Exception error)
        {
            await Console.Error.WriteLineAsync($"{Name} {(hasStarted ? "did not shut down cleanly" : "cannot start")}: {OneLine(error)}");
            return Failed;
        }

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stop.Cancel();
        }
    }

    /// <summary>
    /// Formats an error as one line. Third-party exceptions often have the details in inner exceptions, so those are appended.
    /// </summary>
    private static string OneLine(Exception error)
    {
        var text = error.Message;
        if (error is not (HostStartException or PresenceException))
        {
            for (var cause = error.InnerException; cause is not null; cause = cause.InnerException)
            {
                // JsonException ends its message with a zero-based line number. Replace it with a one-based one.
                var message = cause is JsonException { LineNumber: { } line }
                    ? $"Line {line + 1}: {cause.Message.Split(" LineNumber:")[0]}"
                    : cause.Message;
                text += text.Contains(message, StringComparison.Ordinal) ? "" : " " + message;
            }
        }

        return text.ReplaceLineEndings(" ");
    }
}
