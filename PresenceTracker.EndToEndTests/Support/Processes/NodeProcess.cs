using System.Linq.Expressions;

namespace PresenceTracker.EndToEndTests.Support.Processes;

/// <summary>A request to a node process to call a method of <see cref="NodeCommands"/>.</summary>
internal sealed record RequestLine(long Number, string Method, object?[] Arguments);

/// <summary>The result or error of the request with the same number.</summary>
internal sealed record ReplyLine(long Number, JsonElement? Reply, string? Error, string? ErrorType);

/// <summary>A node process answered a request with an exception.</summary>
internal sealed class NodeErrorException(string type, string message) : Exception($"{type}: {message}")
{
    /// <summary>The name of the exception's type in the node process.</summary>
    public string Type { get; } = type;

    public string Error { get; } = message;
}

/// <summary>Controls a node in a child process. Thread-safe. Disposing it kills the process.</summary>
internal sealed class NodeProcess : ChildProcess
{
    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(60);

    private readonly ConcurrentDictionary<long, TaskCompletionSource<JsonElement>> _pending = new();
    private readonly Lock _input = new();
    private readonly Task _reading;
    private long _lastNumber;

    private NodeProcess(NodeProcessOptions options)
        : base(options.Address, typeof(NodeProcess).Assembly.Location, ["node"])
    {
        Options = options;
        _reading = ReadRepliesAsync();
    }

    public NodeProcessOptions Options { get; }

    public string Address => Options.Address;

    /// <summary>Starts the process. Call <see cref="StartNodeAsync"/> to start its node.</summary>
    public static NodeProcess Launch(NodeProcessOptions options) => new(options);

    public Task StartNodeAsync() => AskAsync(node => node.Start(Options));

    /// <summary>Calls a method of <see cref="NodeCommands"/> in the child process. The arguments are evaluated in this process.</summary>
    /// <exception cref="NodeErrorException">The method threw an exception.</exception>
    public Task<T> AskAsync<T>(Expression<Func<NodeCommands, Task<T>>> call, TimeSpan? timeout = null) =>
        AskAsync<T>((MethodCallExpression)call.Body, timeout);

    /// <inheritdoc cref="AskAsync{T}(Expression{Func{NodeCommands, Task{T}}}, TimeSpan?)"/>
    public Task<T> AskAsync<T>(Expression<Func<NodeCommands, T>> call, TimeSpan? timeout = null) =>
        AskAsync<T>((MethodCallExpression)call.Body, timeout);

    private async Task<T> AskAsync<T>(MethodCallExpression call, TimeSpan? timeout)
    {
        object?[] arguments =
        [
            .. call.Arguments.Select(argument => Expression.Lambda(argument).Compile(preferInterpretation: true).DynamicInvoke()),
        ];
        var number = Interlocked.Increment(ref _lastNumber);
        var completion = new TaskCompletionSource<JsonElement>(TaskCreationOptions.RunContinuationsAsynchronously);
        _pending[number] = completion;
        lock (_input)
        {
            Process.StandardInput.WriteLine(JsonSerializer.Serialize(new RequestLine(number, call.Method.Name, arguments)));
            Process.StandardInput.Flush();
        }

        try
        {
            var reply = await completion.Task.WaitAsync(timeout ?? ReplyTimeout);
            return reply.Deserialize<T>()!;
        }
        catch (TimeoutException)
        {
            throw new TimeoutException(
                $"{Address} did not answer {call.Method.Name}({JsonSerializer.Serialize(arguments)}) within "
                    + $"{timeout ?? ReplyTimeout}\n{Log}"
            );
        }
        finally
        {
            _pending.TryRemove(number, out _);
        }
    }

    public override async ValueTask DisposeAsync()
    {
        if (!HasExited)
        {
            await KillAsync();
        }

        await _reading;
        await base.DisposeAsync();
    }

    private async Task ReadRepliesAsync()
    {
        while (await Process.StandardOutput.ReadLineAsync() is { } line)
        {
            var reply = JsonSerializer.Deserialize<ReplyLine>(line)!;
            if (!_pending.TryGetValue(reply.Number, out var completion))
            {
                continue;
            }

            if (reply.Reply is { } value)
            {
                completion.TrySetResult(value);
            }
            else
            {
                completion.TrySetException(new NodeErrorException(reply.ErrorType!, reply.Error!));
            }
        }

        foreach (var completion in _pending.Values)
        {
            completion.TrySetException(new InvalidOperationException($"the process of {Address} has ended\n{Log}"));
        }
    }
}

/// <summary>The options of a node in a child process.</summary>
/// <param name="PublicPort">The advertised port, if it differs from the listening port.</param>
/// <param name="Host">The listening address. The node always advertises <see cref="PublicHost"/>.</param>
internal sealed record NodeProcessOptions(
    int Port,
    string[] Seeds,
    string Hocon = "",
    int? PublicPort = null,
    string Host = NodeProcessOptions.PublicHost
)
{
    public const string PublicHost = "127.0.0.1";

    public string Address => $"{PublicHost}:{PublicPort ?? Port}";
}
