using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Http.Connections;

namespace PresenceTracker.EndToEndTests.Support.Hosts;

/// <summary>Stands in for a browser tab: one plain SignalR connection that has joined a room on a Host.</summary>
internal sealed class HubTab : IAsyncDisposable
{
    private readonly HubConnection _connection;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private HubTab(Uri host, Action<JsonElement>? onDiff, string? apiKey)
    {
        _connection = new HubConnectionBuilder()
            .WithUrl(new Uri(host, "hubs/presence"), HttpTransportType.WebSockets, connection =>
            {
                connection.SkipNegotiation = true;
                connection.AccessTokenProvider = () => Task.FromResult(apiKey);
            })
            .AddJsonProtocol(json => json.PayloadSerializerOptions.Converters.Add(new SkippingConverter()))
            .Build();
        _connection.On<string, SkippedPayload>(HubEvent.State, (_, _) => Task.CompletedTask);
        if (onDiff is null)
        {
            _connection.On<string, SkippedPayload>(HubEvent.Diff, (_, _) => Task.CompletedTask);
        }
        else
        {
            _connection.On<string, JsonElement>(HubEvent.Diff, (_, diff) => onDiff(diff));
        }

        _connection.Closed += _ =>
        {
            _ended.TrySetResult();
            return Task.CompletedTask;
        };
    }

    /// <summary>Completes when either side closes the connection.</summary>
    public Task Ended => _ended.Task;

    /// <summary>Connects and joins.</summary>
    /// <param name="onDiff">Receives each diff. If null, diffs are skipped without being parsed.</param>
    public static Task<HubTab> OpenAsync(Uri host, string room, string key, Action<JsonElement>? onDiff = null, string? apiKey = null) =>
        new HubTab(host, onDiff, apiKey).StartedAsync(async tab =>
        {
            await tab._connection.StartAsync();
            await tab.JoinAsync(room, key);
        });

    public Task JoinAsync(string room, string key) => _connection.InvokeAsync<string>("Join", room, key, (object?)null);

    public Task LeaveAsync(string room) => _connection.InvokeAsync("Leave", room);

    public ValueTask DisposeAsync() => _connection.DisposeAsync();

    /// <summary>A state or diff that is not deserialized, to save CPU time.</summary>
    private sealed record SkippedPayload;

    private sealed class SkippingConverter : JsonConverter<SkippedPayload>
    {
        public override SkippedPayload? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            reader.Skip();
            return null;
        }

        public override void Write(Utf8JsonWriter writer, SkippedPayload value, JsonSerializerOptions options) =>
            throw new NotSupportedException();
    }
}
