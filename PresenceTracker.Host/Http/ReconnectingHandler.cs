namespace PresenceTracker.Host.Http;

/// <summary>
/// Sends the server's own requests, and replaces its connections after a failed one. The name may have moved to another address, while
/// the previous server still answers on the open connections. Thread-safe.
/// </summary>
internal sealed class ReconnectingHandler(TimeSpan connectTimeout) : HttpMessageHandler
{
    // So that a name is also resolved again while requests succeed.
    private static readonly TimeSpan ConnectionLifetime = TimeSpan.FromMinutes(5);

    private readonly Lock _gate = new();
    private ConnectionPool _current = new(connectTimeout);

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var pool = Acquire();
        HttpResponseMessage? response = null;
        try
        {
            return response = await pool.SendAsync(request, cancellationToken);
        }
        finally
        {
            Release(pool, hasFailed: response is not { IsSuccessStatusCode: true });
        }
    }

    protected override void Dispose(bool disposing)
    {
        lock (_gate)
            _current.Dispose();
        base.Dispose(disposing);
    }

    private ConnectionPool Acquire()
    {
        lock (_gate)
        {
            _current.Requests++;
            return _current;
        }
    }

    private void Release(ConnectionPool pool, bool hasFailed)
    {
        lock (_gate)
        {
            if (hasFailed && pool == _current)
                _current = new(connectTimeout);

            // This closes only idle connections, so the body of the response can still be read.
            if (--pool.Requests == 0 && pool != _current)
                pool.Dispose();
        }
    }

    // A redirect could send events anywhere, or fetch keys from anywhere.
    private sealed class ConnectionPool(TimeSpan connectTimeout)
        : HttpMessageInvoker(
            new SocketsHttpHandler
            {
                ConnectTimeout = connectTimeout,
                PooledConnectionLifetime = ConnectionLifetime,
                AllowAutoRedirect = false,
            }
        )
    {
        public int Requests { get; set; }
    }
}
