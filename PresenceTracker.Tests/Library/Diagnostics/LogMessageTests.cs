using System.Reflection;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.Tests.Library.Diagnostics;

public sealed class LogMessageTests
{
    [Fact]
    public void Every_log_message_has_its_own_event_id()
    {
        const BindingFlags All =
            BindingFlags.DeclaredOnly | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static | BindingFlags.Instance;
        string[] assemblies = ["PresenceTracker", "PresenceTracker.SignalR", "PresenceTracker.Blazor"];
        var messages = (
            from assembly in assemblies.Select(Assembly.Load).Append(typeof(PresenceTracker.Host.Webhooks.WebhookSender).Assembly)
            from type in assembly.GetTypes()
            from method in type.GetMethods(All)
            from message in method.GetCustomAttributes<LoggerMessageAttribute>()
            select (message.EventId, method.Name)
        ).ToList();

        Assert.Contains((1016, "PeerUp"), messages);
        Assert.DoesNotContain(messages, message => message.EventId <= 0);
        Assert.Empty(messages.GroupBy(message => message.EventId).Where(group => group.Count() > 1).SelectMany(group => group));
    }
}
