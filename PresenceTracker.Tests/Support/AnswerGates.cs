namespace PresenceTracker.Tests.Support;

/// <summary>Delays single answers of an authorizer after it has read them, as a slow database would. It ignores cancellation.</summary>
internal sealed class AnswerGates
{
    private readonly ConcurrentDictionary<string, Gate> _gates = new();

    /// <summary>Holds the next answer to the question.</summary>
    public Gate Hold(string question) => _gates[question] = new();

    public async ValueTask<T> PassAsync<T>(string question, T answer)
    {
        if (_gates.TryRemove(question, out var gate))
            await gate.WaitAsync();
        return answer;
    }

    internal sealed class Gate
    {
        private readonly TaskCompletionSource _asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly TaskCompletionSource _released = new();

        public Task AskedAsync() => _asked.Task.InTime();

        public void Release() => _released.SetResult();

        public Task WaitAsync()
        {
            _asked.SetResult();
            return _released.Task;
        }
    }
}
