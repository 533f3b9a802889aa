namespace PresenceTracker.EndToEndTests.Platforms;

/// <summary><c>PublishAot</c> and <c>PublishTrimmed</c> set a switch for the whole process, even in an ordinary build.</summary>
public sealed class JsonReflectionTests
{
    private const string Source = """
        using Microsoft.AspNetCore.Builder;
        using Microsoft.Extensions.DependencyInjection;

        AppContext.SetSwitch("System.Text.Json.JsonSerializer.IsReflectionEnabledByDefault", bool.Parse(args[0]));
        var builder = WebApplication.CreateBuilder(["--urls", "http://127.0.0.1:0", "--Presence:NodePort", "0"]);
        builder.Services.AddSignalR().AddPresence();
        await using var app = builder.Build();
        app.MapPresenceHub();
        await app.StartAsync();
        Console.WriteLine("Application started");
        await app.StopAsync();
        """;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_startup_log_names_PublishAot_only_if_reflection_is_off(bool hasReflection)
    {
        using var program = new CompiledProgram(Source);
        await using var process = program.Start($"{hasReflection}");

        var output = await process.ReadToEndAsync();

        Assert.Contains("Application started", output, StringComparison.Ordinal);
        Assert.Equal(!hasReflection, output.Contains("#:property PublishAot=false", StringComparison.Ordinal));
    }
}
