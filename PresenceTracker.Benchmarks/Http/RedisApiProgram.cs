using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using StackExchange.Redis;

namespace PresenceTracker.Benchmarks.Http;

/// <summary>
/// The entry point of the application that a team would write instead of running the standalone server: the same routes over Redis. A
/// topic is a hash of metas and a sorted set of expiry times. It has no diffs, limits, bans or metrics, and never deletes expired leases.
/// </summary>
internal sealed class RedisApiProgram(IDatabase redis)
{
    public const string Name = "redis-api";

    private const int PipelinedMax = 1_000;

    private static long Now => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    public static async Task RunAsync(string redisPort)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        await using var connection = await ConnectionMultiplexer.ConnectAsync($"127.0.0.1:{redisPort},asyncTimeout=60000");
        var api = new RedisApiProgram(connection.GetDatabase());
        await using var app = builder.Build();
        app.MapGet("/api/topics/{topic}/presences", api.ListAsync);
        app.MapPut("/api/topics/{topic}/presences/{key}", api.TrackAsync);
        app.MapDelete("/api/topics/{topic}/presences/{key}", api.UntrackAsync);
        app.MapPost("/api/presences", api.TrackManyAsync);
        await app.StartAsync();
        await Console.Out.WriteLineAsync($"{app.Urls.Single()} ");
        await Console.In.ReadLineAsync();
    }

    private async Task ListAsync(string topic, HttpResponse response)
    {
        var findingExpired = redis.SortedSetRangeByScoreAsync($"ends:{topic}", stop: Now);
        var metas = await redis.HashGetAllAsync($"metas:{topic}");
        var expired = (await findingExpired).ToHashSet();
        response.ContentType = "application/json";
        await using var json = new Utf8JsonWriter(response.BodyWriter);
        json.WriteStartObject();
        foreach (var entry in metas.Where(entry => !expired.Contains(entry.Name)))
        {
            json.WriteStartObject((byte[])entry.Name!);
            json.WriteStartArray("metas");
            json.WriteRawValue((byte[])entry.Value!, skipInputValidation: true);
            json.WriteEndArray();
            json.WriteEndObject();
        }

        json.WriteEndObject();
    }

    private async Task<object> TrackAsync(string topic, string key, JsonElement meta)
    {
        await WriteAsync(topic, key, meta);
        return new { @ref = key };
    }

    private async Task<IResult> UntrackAsync(string topic, string key)
    {
        await Task.WhenAll(redis.HashDeleteAsync($"metas:{topic}", key), redis.SortedSetRemoveAsync($"ends:{topic}", key));
        return TypedResults.NoContent();
    }

    private async Task<object> TrackManyAsync(HttpRequest request)
    {
        var (count, writes) = (0, new List<Task>());
        var lines = JsonSerializer.DeserializeAsyncEnumerable<Line>(request.Body, topLevelValues: true, JsonSerializerOptions.Web);
        await foreach (var line in lines)
        {
            writes.Add(WriteAsync(line!.Topic, line.Key, line.Meta));
            if (++count % PipelinedMax != 0)
                continue;

            await Task.WhenAll(writes);
            writes.Clear();
        }

        await Task.WhenAll(writes);
        return new { tracked = count, failed = 0 };
    }

    private Task WriteAsync(string topic, string key, JsonElement meta) =>
        Task.WhenAll(
            redis.HashSetAsync($"metas:{topic}", key, meta.GetRawText()),
            redis.SortedSetAddAsync($"ends:{topic}", key, Now + TimeSpan.FromHours(1).TotalMilliseconds)
        );

    internal sealed record Line(string Topic, string Key, JsonElement Meta);
}
