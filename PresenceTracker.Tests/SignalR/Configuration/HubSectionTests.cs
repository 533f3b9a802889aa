using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Configuration;

/// <summary>The <c>Presence:Hub</c> configuration section.</summary>
public sealed class HubSectionTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_section_sets_what_code_does_not(bool isSectionPassed)
    {
        var builder = NewBuilder(
            "TopicsMax=7",
            "KeysMax=7",
            "CallsBurst=7",
            "update-interval=2 s",
            "ALLOW_ANONYMOUS=off",
            "KeysPerTopicMax=3"
        );
        if (isSectionPassed)
            builder.Services.AddPresenceTracker(builder.Configuration.GetSection("Presence"));
        builder.Services.Configure<PresenceHubOptions>(options => options.KeysMax = 8);
        builder.Services.AddSignalR().AddPresence(options => options.CallsBurst = 9).AddPresenceBackplane();
        using var host = builder.Build();

        await host.StartAsync().InTime();

        var hub = host.Services.GetRequiredService<IOptions<PresenceHubOptions>>().Value;
        Assert.Equal(
            (7, 8, 9, 2, false, 3),
            (hub.TopicsMax, hub.KeysMax, hub.CallsBurst, hub.UpdateInterval.Seconds, hub.AllowAnonymous, hub.KeysPerTopicMax)
        );
        await host.StopAsync().InTime();
    }

    [Theory]
    [InlineData("UpdateInterval=100", "Presence:Hub:UpdateInterval")]
    [InlineData("TopicsMax=many", "Presence:Hub:TopicsMax")]
    [InlineData("TopicsMax=0", "TopicsMax must be at least 1")]
    [InlineData("TopicMax=1", "did you mean Presence:Hub:TopicsMax?")]
    public async Task An_invalid_value_or_an_unknown_key_stops_startup(string setting, string expected)
    {
        var builder = NewBuilder(setting);
        builder.Services.AddSignalR().AddPresenceBackplane();
        using var host = builder.Build();

        var invalid = await Assert.ThrowsAsync<OptionsValidationException>(() =>
            host.Services.GetRequiredService<IAsyncStartupValidator>().ValidateAsync()
        );

        Assert.Contains(expected, invalid.Message, StringComparison.Ordinal);
    }

    private static Microsoft.Extensions.Hosting.HostApplicationBuilder NewBuilder(params string[] settings)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddCommandLine(["Presence:InMemory=true", .. settings.Select(setting => $"Presence:Hub:{setting}")]);
        return builder;
    }
}
