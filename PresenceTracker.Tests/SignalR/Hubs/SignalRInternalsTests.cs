using System.Reflection;
using System.Security.Claims;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Hubs.Calls;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>The contract with the private members of SignalR's server, and what happens at startup if one of them changes.</summary>
public sealed class SignalRInternalsTests : IDisposable
{
    private static readonly SignalRInternals Current = SignalRInternals.Current;
    private static readonly FieldInfo FieldOfAnotherType = typeof(string).GetField(nameof(string.Empty))!;

    private readonly RecordingLoggerProvider _log = new(typeof(SignalRInternals).FullName!);

    public void Dispose() => _log.Dispose();

    [Fact]
    public void The_filters_of_a_hub_are_read_in_order_with_their_types()
    {
        var options = new HubOptions();
        Assert.Empty(Current.FiltersOf(options));

        options.AddFilter<ConnectFilter>();
        options.AddFilter(new InstanceFilter());

        Assert.Equal([typeof(ConnectFilter), typeof(InstanceFilter)], Current.FiltersOf(options).Select(Current.TypeOf));
    }

    [Fact]
    public async Task The_user_of_a_connection_can_be_replaced()
    {
        var (first, renewed) = (new ClaimsPrincipal(), new ClaimsPrincipal());
        await using var transport = new DefaultConnectionContext { User = first };
        var connection = new HubConnectionContext(transport, new HubConnectionContextOptions(), NullLoggerFactory.Instance);
        var context = typeof(HubConnectionContext).GetProperty(nameof(HubCallerContext), BindingFlags.Instance | BindingFlags.NonPublic)!;
        var call = (HubCallerContext)context.GetValue(connection)!;
        Assert.Same(first, call.User);

        Assert.True(Current.TrySetUser(call, renewed));

        Assert.Same(renewed, call.User);
        Assert.Same(renewed, connection.User);
    }

    [Fact]
    public void The_hub_starts_without_a_warning_on_this_version_of_SignalR()
    {
        using var app = Build(Current);

        app.MapPresenceHub();

        Assert.Empty(_log.Entries);
        Assert.False(FiltersOf(app, Current).InterceptCalls);
    }

    [Fact]
    public void A_changed_member_that_guards_access_stops_the_startup()
    {
        AssertFails(Current with { Filters = null }, "HubOptions.HubFilters");
        AssertFails(Current with { Filters = typeof(string).GetProperty(nameof(string.Length)) }, "HubOptions.HubFilters");

        void AssertFails(SignalRInternals internals, string member)
        {
            using var app = Build(internals);
            Assert.Contains($"member {member} has changed", Assert.Throws<InvalidOperationException>(() => app.MapPresenceHub()).Message);
            Assert.Throws<InvalidOperationException>(() => app.MapHub<DerivedHub>("/derived"));

            // Other hubs use no private member.
            app.MapHub<OtherHub>("/other");
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_changed_user_field_is_logged_and_the_hub_starts(bool hasAnotherType)
    {
        using var app = Build(Current with { User = hasAnotherType ? FieldOfAnotherType : null });

        app.MapPresenceHub();

        Assert.Single(_log.Entries, entry => entry.Level == LogLevel.Warning && entry.Text.Contains("reconnect to renew a token"));
    }

    [Fact]
    public void A_missing_filter_type_is_logged_and_the_filter_counts_as_intercepting()
    {
        var internals = Current with { FilterType = null };
        using var app = Build(internals);

        app.MapPresenceHub();

        Assert.Single(_log.Entries, entry => entry.Level == LogLevel.Warning && entry.Text.Contains("HubFilterFactory._filterType"));
        Assert.True(FiltersOf(app, internals).InterceptCalls);
    }

    private static ApplicationFilters FiltersOf(WebApplication app, SignalRInternals internals) =>
        new(typeof(PresenceHub), app.Services, internals);

    private WebApplication Build(SignalRInternals internals)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Services.AddSignalR(hubs => hubs.AddFilter<ConnectFilter>()).AddPresence();
        builder.Services.AddSingleton(internals).AddSingleton<ILoggerProvider>(_log);
        return builder.Build();
    }

    private sealed class ConnectFilter : IHubFilter;

    private sealed class InstanceFilter : IHubFilter;

    private sealed class DerivedHub(HubPresence presence) : PresenceHub(presence);

    private sealed class OtherHub : Hub;
}
