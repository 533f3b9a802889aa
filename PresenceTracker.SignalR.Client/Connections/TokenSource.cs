namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>
/// Calls the application's token callback with a timeout. A token that arrives after its timeout (late) goes to the fetches that are then
/// waiting, or is kept briefly for the next. Otherwise a callback that queues its calls could make every fetch time out behind the previous
/// one. Used only within the <see cref="ClientLoop"/>.
/// </summary>
internal sealed class TokenSource(ClientLoop loop, Func<Task<string?>> provider)
{
    private static readonly TimeSpan CallbackTimeout = TimeSpan.FromSeconds(15);

    private readonly HashSet<TaskCompletionSource<string?>> _waiting = [];
    private (string Token, TimeSpan ArrivedAt)? _late;

    // Incremented when a token is accepted or late ones are discarded. A late token from a call that began before that is ignored.
    private int _generation;

    public void DiscardLateTokens() => (_generation, _late) = (_generation + 1, null);

    public void Fetch(Action<string?> fetched, Action<Exception> failed)
    {
        var call = _late is { } late && loop.Now - late.ArrivedAt < CallbackTimeout ? Task.FromResult<string?>(late.Token) : provider();
        var (result, generation) = (new TaskCompletionSource<string?>(), _generation);
        _waiting.Add(result);
        loop.When(result.Task, CallbackTimeout, "The access token provider", error =>
        {
            _waiting.Remove(result);
            if (error is null)
                fetched(result.Task.Result);
            else
                failed(error);
        });
        loop.When(call, error =>
        {
            var isAwaited = _waiting.Remove(result);
            if (isAwaited && error is null)
            {
                DiscardLateTokens();
                result.SetResult(call.Result);
            }
            else if (isAwaited)
                result.SetException(error!);
            else if (error is null && generation == _generation && call.Result is { Length: > 0 } token)
                UseLate(token);
        });
    }

    private void UseLate(string token)
    {
        _generation++;
        _late = _waiting.Count == 0 ? (token, loop.Now) : null;
        foreach (var request in _waiting)
            request.SetResult(token);
        _waiting.Clear();
    }
}
