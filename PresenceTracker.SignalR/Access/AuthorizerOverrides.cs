using System.Runtime.CompilerServices;

namespace PresenceTracker.SignalR.Access;

/// <summary>Which access rules a class that derives from <see cref="StandardPresenceAuthorizer"/> replaces with its own.</summary>
internal sealed record AuthorizerOverrides(bool Topic, bool Join, bool List, bool Watch)
{
    private static readonly ConditionalWeakTable<Type, AuthorizerOverrides> ByType = [];

    public bool DecidesTopics => Topic || Join || List;

    public static AuthorizerOverrides Of(Type authorizer) =>
        ByType.GetValue(authorizer, static type =>
            new(
                Topic: IsOverridden(type, nameof(StandardPresenceAuthorizer.MayAccessTopicAsync)),
                Join: IsOverridden(type, nameof(StandardPresenceAuthorizer.MayJoinAsync)),
                List: IsOverridden(type, nameof(StandardPresenceAuthorizer.MayListAsync)),
                Watch: IsOverridden(type, nameof(StandardPresenceAuthorizer.MayWatchAsync))
            )
        );

    private static bool IsOverridden(Type type, string name) =>
        type.GetMethods()
            .Any(method =>
                method.Name == name
                && method.GetBaseDefinition().DeclaringType == typeof(StandardPresenceAuthorizer)
                && method.DeclaringType!.Assembly != typeof(StandardPresenceAuthorizer).Assembly
            );
}
