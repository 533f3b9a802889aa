using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>A client that receives views. Each frame is a message with a <see cref="FeedMessage.ViewId"/>.</summary>
internal interface IViewClient : IFeedClient
{
    /// <summary>Reports that the server has closed a view, because the client has lost access to it.</summary>
    Task ReportViewClosedAsync(string id, Refusal reason);
}
