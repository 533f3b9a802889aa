using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc.ApiExplorer;
using Microsoft.AspNetCore.Routing;
using Swashbuckle.AspNetCore.Swagger;

namespace PresenceTracker.Tests.SignalR.Http;

/// <summary>An application's API description has the routes that serve its requests.</summary>
public sealed class ApiDescriptionTests
{
    [Fact]
    public async Task Swashbuckle_describes_the_applications_routes_instead_of_those_that_they_replace()
    {
        await using var app = await Server.StartAsync("key", app =>
        {
            app.MapGet("/api/connections", () => "").WithName("Mine");
            app.MapGroup("/api").MapPut("bans", () => "").WithName("MyBan");
            app.MapPost("/api/topics/{topic:int}/messages", () => "").WithName("MyMessage");
        });

        var paths = app.Services.GetRequiredService<ISwaggerProvider>().GetSwagger("v1").Paths;

        Assert.Equal(["Mine"], OperationsOf("/api/connections"));
        Assert.Equal(["ListBans", "MyBan", "Unban"], OperationsOf("/api/bans"));
        Assert.Equal(["MyMessage"], OperationsOf("/api/topics/{topic}/messages"));

        IEnumerable<string?> OperationsOf(string path) => paths[path].Operations!.Values.Select(operation => operation.OperationId).Order();
    }

    [Theory]
    [InlineData("/API/Connections/", "key", "InspectPresenceUser")]
    [InlineData("/api/events/{id?}", "key", "WatchTopics")]
    [InlineData("/api/last-seen/{**rest}", "key", "ForgetPresenceLastSeen")]
    [InlineData("/api/topics/{id}/messages", "key", "PublishMessage")]
    [InlineData("/api/topics/news/messages", "key", "")]
    [InlineData("/api/connections/{id}", "key", "")]
    [InlineData("/other/api/connections", "key", "")]
    [InlineData("/{**path}", "key", "")]
    [InlineData("/{**path}", null, "ForgetPresenceLastSeen InspectPresenceUser")]
    public async Task Only_the_routes_that_the_application_replaces_are_left_out(string pattern, string? apiKey, string replaced)
    {
        await using var app = await Server.StartAsync(apiKey, app => app.Map(pattern, () => "").ExcludeFromDescription());

        var described =
            from routes in app.Services.GetRequiredService<IApiDescriptionGroupCollectionProvider>().ApiDescriptionGroups.Items
            from route in routes.Items
            select NameOf(route.ActionDescriptor.EndpointMetadata);
        var mapped = app.Services.GetRequiredService<EndpointDataSource>().Endpoints.Select(endpoint => NameOf(endpoint.Metadata));

        Assert.Equal(replaced, string.Join(' ', mapped.Except(described).OfType<string>().Order()));

        static string? NameOf(IEnumerable<object> metadata) => metadata.OfType<IEndpointNameMetadata>().FirstOrDefault()?.EndpointName;
    }

    private sealed class Server(WebApplication app) : WebServer(app)
    {
        public static async Task<Server> StartAsync(string? apiKey, Action<WebApplication> map)
        {
            var builder = NewBuilder("akka.loglevel = WARNING, akka.stdout-loglevel = WARNING", first: null);
            builder
                .Services.AddPresenceApi(api => (api.ApiKey, api.AllowBackendsWithoutKey) = (apiKey, true))
                .AddEndpointsApiExplorer()
                .AddSwaggerGen();
            var app = builder.Build();
            app.MapPresenceApi();
            map(app);
            await app.StartAsync().InTime();
            return new(app);
        }
    }
}
