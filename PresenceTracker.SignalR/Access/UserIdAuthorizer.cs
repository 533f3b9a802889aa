using Microsoft.AspNetCore.Authentication;

namespace PresenceTracker.SignalR.Access;

/// <summary>The authorizer of an application that has registered none.</summary>
internal sealed class UserIdAuthorizer : StandardPresenceAuthorizer
{
    // An application can decorate this registration, which hides the instance from ApplicationAuthorizer.
    public UserIdAuthorizer(IAuthenticationSchemeProvider? schemes = null) => UseSchemes(schemes);
}
