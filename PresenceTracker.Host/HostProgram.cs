using System.Reflection;
using System.Runtime.InteropServices;
using System.Text.Json;
using PresenceTracker.Errors;
using PresenceTracker.Host.Settings;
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
            return Print(HostArguments.HelpText());
        if (arguments.Contains(HostArguments.Version))
            return Print($"{Name} {Version}");

        return arguments switch
        {
            [TokenCommand.Name, .. var rest] when rest.Contains(TokenCheck.Switch) => await CheckTokenAsync(rest),
            [TokenCommand.Name, .. var rest] => PrintResult(() => TokenCommand.Run(rest), failure: "cannot create a token"),
            [SchemaCommand.Name, .. var rest] => PrintResult(() => SchemaCommand.Run(rest), failure: "cannot print the schema"),
            _ => await StartAndServeAsync(arguments),
        };
    }

    private static int PrintResult(Func<string> command, string failure)
    {
        try
        {
            return Print(command());
        }
        catch (Exception error)
        {
            return Fail(failure, error);
        }
    }

    private static async Task<int> CheckTokenAsync(string[] arguments)
    {
        try
        {
            // Reading from a terminal would look like a hang, and terminals truncate long lines.
            var input = Console.IsInputRedirected ? Console.OpenStandardInput() : Stream.Null;
            string[] options = [.. arguments.Where(argument => argument != TokenCheck.Switch)];
            return await TokenCheck.RunAsync(options, input, Console.Out) ? 0 : Failed;
        }
        catch (Exception error)
        {
            return Fail("cannot check a token", error);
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
            PosixSignalRegistration.Create(PosixSignal.SIGHUP, Stop),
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
            var tracker = app.Services.GetRequiredService<Tracker>();
            WindowsService.SetExitCode(app.Services, tracker.HasFailed ? Failed : 0);
            await app.StopAsync();
            return tracker.HasFailed ? Failed : 0;
        }
        catch (Exception error)
        {
            return Fail(hasStarted ? "did not shut down cleanly" : "cannot start", error);
        }

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stop.Cancel();
        }
    }

    private static int Print(string text)
    {
        Console.WriteLine(text);
        return 0;
    }

    /// <summary>Prints an error as one line, with the inner exceptions in which other libraries often put the details.</summary>
    private static int Fail(string what, Exception error)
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

        text = $"{Name} {what}: {text.ReplaceLineEndings(" ")}";
        Console.Error.WriteLine(text);
        WindowsService.LogError(text);
        return Failed;
    }
}
