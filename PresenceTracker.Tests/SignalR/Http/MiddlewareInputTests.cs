using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using PresenceTracker.SignalR.Http;

namespace PresenceTracker.Tests.SignalR.Http;

/// <summary>The check for unknown parts of a request follows the application's middleware and the API key.</summary>
public sealed class MiddlewareInputTests
{
    private const string Ban = "/api/bans?key=ann&seconds=600";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_topic_in_a_body_that_middleware_has_read_is_still_rejected(bool readsForm)
    {
        await using var app = await StartAsync(async request =>
        {
            if (!readsForm)
                request.EnableBuffering();
            await (readsForm ? request.ReadFormAsync() : request.Body.CopyToAsync(Stream.Null));
        });

        using var request = new HttpRequestMessage(HttpMethod.Put, Ban) { Content = TopicForm() };
        request.Content.Headers.ContentLength = null;
        using var response = await app.Http.SendAsync(request);

        await Problem.AssertAsync(response, HttpStatusCode.BadRequest);
        Assert.Empty(app.Tracker.ListBans());
    }

    [Fact]
    public async Task A_parameter_that_the_application_declares_for_its_middleware_is_accepted()
    {
        await using var app = await StartAsync(request =>
        {
            request.QueryString = request.QueryString.Add("topic", request.Query["channel"]!);
            return Task.CompletedTask;
        });

        using var response = await app.Http.PutAsync(Ban + "&Channel=lobby", content: null);

        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        Assert.Equal("lobby", Assert.Single(app.Tracker.ListBans()).Ban.Topic);
    }

    [Fact]
    public async Task A_caller_without_the_API_key_gets_401_first()
    {
        await using var app = await HubApp.StartInMemoryAsync(add: services =>
            services.Configure<PresenceApiOptions>(api => api.ApiKey = "secret")
        );

        await Problem.AssertAsync(await app.Http.PutAsync(Ban, TopicForm()), HttpStatusCode.Unauthorized);
    }

    private static FormUrlEncodedContent TopicForm() => new([KeyValuePair.Create("topic", "lobby")]);

    private static Task<HubApp> StartAsync(Func<HttpRequest, Task> middleware) =>
        HubApp.StartInMemoryAsync(
            add: services => services.Configure<PresenceApiOptions>(api => api.AllowedQueryParameters.Add("channel")),
            map: app =>
                app.Use(
                    async (context, next) =>
                    {
                        await middleware(context.Request);
                        await next(context);
                    }
                )
        );
}
