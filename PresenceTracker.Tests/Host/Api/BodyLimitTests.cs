using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.Features;

namespace PresenceTracker.Tests.Host.Api;

/// <summary>Body limits in an application whose server has no limit feature, or whose middleware has made it read-only.</summary>
public sealed class BodyLimitTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Body_limits_apply_without_help_from_the_server(bool isReadOnly)
    {
        await using var app = await HubApp.StartAsync(map: app =>
            app.Use(
                (context, next) =>
                {
                    context.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = null;
                    context.Features.Set<IHttpMaxRequestBodySizeFeature>(isReadOnly ? new ReadOnlyLimit() : null);
                    return next(context);
                }
            )
        );

        // A separate client with a longer timeout, because the test uploads 64 MiB.
        using var http = new HttpClient { BaseAddress = app.Url };
        using var small = await http.PutAsync(HostNode.PathOf("room:1", "alice", ""), new StringContent("{}"));
        Assert.Equal(HttpStatusCode.OK, small.StatusCode);

        foreach (var isChunked in (bool[])[false, true])
        {
            using var request = new HttpRequestMessage(HttpMethod.Put, HostNode.PathOf("room:1", "alice", ""))
            {
                Content = new ByteArrayContent(new byte[5_000]),
            };
            request.Headers.TransferEncodingChunked = isChunked;
            await Problem.AssertAsync(await http.SendAsync(request), HttpStatusCode.RequestEntityTooLarge);
        }

        var body = RawHttp.InvalidItems((64 * 1024 * 1024) + 1);
        using var lines = new HttpRequestMessage(HttpMethod.Post, "/api/presences") { Content = new ByteArrayContent(body) };
        lines.Headers.TransferEncodingChunked = true;
        var problem = await Problem.AssertAsync(await http.SendAsync(lines), HttpStatusCode.RequestEntityTooLarge);
        Assert.Equal("body", (string)problem["limit"]!);
    }

    private sealed class ReadOnlyLimit : IHttpMaxRequestBodySizeFeature
    {
        public bool IsReadOnly => true;

        public long? MaxRequestBodySize
        {
            get => null;
            set => throw new InvalidOperationException("the limit cannot be changed any more");
        }
    }
}
