using System.Reflection;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Hubs.Protocols;

namespace PresenceTracker.SignalR.Hubs.Calls;

/// <summary>How the calls of one <see cref="PresenceHub"/> method run in one hub class.</summary>
/// <param name="MayOverlap">Whether a call that has subjects, such as a topic, may run while calls about others are in progress.</param>
/// <param name="Run">Runs a call, including the application's filters if they apply. Null to leave that to SignalR.</param>
internal sealed record HubRoute(PresenceMethod Method, bool MayOverlap, HubPipeline? Run)
{
    /// <summary>Whether a call may be skipped for a later one, because none of the application's hub code would see it.</summary>
    public bool MayMerge { get; init; }
}

/// <summary>
/// Chooses a <see cref="HubRoute"/> for each method that one hub class inherits from <see cref="PresenceHub"/>. Each such method needs a
/// unique name (no overloads) and a row in <c>PresenceMethods</c>, and must return a <c>Task</c> or <c>Task&lt;T&gt;</c>.
/// </summary>
/// <remarks>
/// An application guards presence with hub filters, or by overriding methods. A rule for a <em>basic method</em>, such as <c>Join</c>, also
/// guards the methods that give the same access, such as <c>TrackPresence</c>, so that clients cannot use those to bypass it.
/// <see cref="PresenceMethods"/> lists the basic methods that each method stands for.
/// </remarks>
internal sealed class HubRoutes
{
    private readonly Dictionary<string, MethodInfo> _methods;
    private readonly Dictionary<MethodInfo, HubRoute> _routes;
    private readonly ApplicationFilters _filters;

    public HubRoutes(Type hubType, ApplicationFilters filters, PresenceHubOptions options)
    {
        _filters = filters;
        _methods = hubType.GetMethods().Where(IsPresenceMethod).ToDictionary(method => method.Name);
        _routes = _methods.Values.ToDictionary(method => method, method => RouteOf(method, options));
    }

    /// <summary>Whether the application expects a connection's calls to run one at a time, which is SignalR's default.</summary>
    public bool IsSequential => _filters.Options.MaximumParallelInvocationsPerClient == 1;

    /// <summary>Whether <see cref="PresenceHub"/> declares the method, or the method that it overrides.</summary>
    public static bool IsPresenceMethod(MethodInfo method) => method.GetBaseDefinition().DeclaringType == typeof(PresenceHub);

    /// <summary>Calls the hub's method without any filter, and returns the result of its task.</summary>
    public static async ValueTask<object?> InvokeAsync(HubInvocationContext call)
    {
        var task = (Task)call.HubMethod.Invoke(call.Hub, BindingFlags.DoNotWrapExceptions, null, [.. call.HubMethodArguments], null)!;
        await task.ConfigureAwait(false);
        return call.HubMethod.ReturnType.GetProperty(nameof(Task<>.Result))?.GetValue(task);
    }

    /// <returns>Null for a method that the application has added.</returns>
    public HubRoute? Find(MethodInfo method) => _routes.GetValueOrDefault(method);

    // The token arrives in a wrapper that keeps it out of SignalR's log.
    private static async ValueTask<object?> RenewTokenAsync(HubInvocationContext call) =>
        await ((PresenceHub)call.Hub).RenewPresenceToken(TokenRedactingProtocol.TokenOf(call.HubMethodArguments[0])).ConfigureAwait(false);

    private HubRoute RouteOf(MethodInfo method, PresenceHubOptions options)
    {
        var rules = PresenceMethods.ByName[method.Name];
        if (rules.ManagesConnection)
        {
            // Like the handshake, these methods give no access, so filters do not see them. Only token renewal overlaps, because it waits
            // for authentication. The others must be ordered with all other calls.
            var isRenewal = method.Name == nameof(PresenceHub.RenewPresenceToken);
            return new(rules, MayOverlap: isRenewal, isRenewal ? RenewTokenAsync : InvokeAsync);
        }

        // Code written for one call at a time can be bypassed by concurrent calls, for example if it counts a connection's rooms.
        var runsApplicationCode = _filters.InterceptCalls || IsOverridden(method.Name);
        var mayOverlap = !runsApplicationCode || options.AllowConcurrentHubCode;
        return new(rules, mayOverlap, BasicGuardsOf(method.Name, rules))
        {
            MayMerge = method.Name == nameof(PresenceHub.Update) && !runsApplicationCode,
        };
    }

    /// <summary>Protects a method with what the application has put in front of the basic methods that it stands for.</summary>
    /// <returns>Null if there is nothing to apply.</returns>
    private HubPipeline? BasicGuardsOf(string name, PresenceMethod rules)
    {
        // A hub that overrides the method guards it itself.
        if (rules.ToBasicCalls is null || IsOverridden(name))
            return null;

        // The checks in an override cannot be run without its effects, so reject the call. This also covers [Authorize] on an override.
        if (Array.Find(rules.StandsFor, IsOverridden) is { } basic)
            return _ => throw Refusal.Invalid($"This hub overrides {basic}, so it must also override {name} to offer it.").ToHubException();

        // Filters can be asked without running the basic methods: they see the basic calls first, and then the call itself.
        return _filters.InterceptCalls ? call => new(new StandInCall(call, rules, _filters, _methods).RunAsync()) : null;
    }

    private bool IsOverridden(string name) => _methods[name].DeclaringType != typeof(PresenceHub);
}
