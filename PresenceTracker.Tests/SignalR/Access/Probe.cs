using System.Text.RegularExpressions;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>A client of one endpoint with one subscription or request. It records everything that it receives, as text.</summary>
internal abstract partial class Probe : IAsyncDisposable
{
    /// <summary>A placeholder code for endpoints that return only a reason, or hide the topic.</summary>
    public const string NoCode = "NoCode";

    private readonly StringBuilder _received = new();
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The code with which the server refused or ended the subscription; null if it has not.</summary>
    public string? Code => CodeMember().Match(Received) is { Success: true } found ? found.Groups[1].Value : null;

    public string Received
    {
        get
        {
            lock (_received)
                return _received.ToString();
        }
    }

    /// <summary>Completes when the subscription has started, or has been refused.</summary>
    public abstract Task OpenAsync(Visitor visitor);

    /// <summary>Tries to send a message with this text on the open connection. Does nothing where the endpoint cannot send.</summary>
    public virtual Task TrySendAsync(Visitor visitor, string text) => Task.CompletedTask;

    /// <returns>False if the endpoint cannot notice that the user signs out, so that the application has to report it.</returns>
    public virtual Task<bool> TrySignOutAsync(Visitor visitor) => Task.FromResult(false);

    /// <returns>False if the endpoint cannot send a new token on the open connection.</returns>
    public virtual Task<bool> TryRenewTokenAsync(Visitor visitor) => Task.FromResult(false);

    public async Task UntilAsync(Func<bool> holds)
    {
        while (true)
        {
            var changed = Volatile.Read(ref _changed).Task;
            if (holds())
                return;

            await changed.InTime();
        }
    }

    public Task UntilAsync(string text) => UntilAsync(() => Received.Contains(text, StringComparison.Ordinal));

    public abstract ValueTask DisposeAsync();

    protected void Record(string text)
    {
        lock (_received)
            _received.AppendLine(text);
        Interlocked.Exchange(ref _changed, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
    }

    protected void RecordCode(string code) => Record($"\"code\":\"{code}\"");

    /// <summary>Repeats a request to connect that got 401, because the client library hides the body with the code.</summary>
    protected async Task RecordRejectionAsync(Visitor visitor, HttpRequestMessage request)
    {
        using var response = await visitor.Server.Http.SendAsync(request);
        Assert.Equal(HttpStatusCode.Unauthorized, response.StatusCode);
        Record(await response.Content.ReadAsStringAsync());
    }

    [GeneratedRegex("\"code\":\"(\\w+)\"")]
    private static partial Regex CodeMember();
}

/// <summary>The user that a probe connects as, and the topic that it uses.</summary>
/// <param name="User">Null for an anonymous client.</param>
internal sealed record Visitor(AccessCluster Cluster, string Topic, string? User, DateTimeOffset? Expiry = null)
{
    public WebServer Server => Cluster.Edge;

    public string Token => Cluster.TokenOf(this);

    public Dictionary<string, string> Headers => Cluster.HeadersOf(this);

    /// <summary>What the application puts before the name in the token to form the user ID.</summary>
    public string KeyPrefix { get; init; } = "";

    public string? Tenant { get; init; }

    public string Key => KeyPrefix + (User ?? "guest");

    /// <summary>
    /// The marker key that is tracked in a step, and the text of that step's message. Marker 0 is present from the start.
    /// </summary>
    public string MarkerKey(int step) => $"{Topic}-mark{step}";

    public string[] MarkerKeys => [MarkerKey(0), MarkerKey(1), MarkerKey(2)];
}
