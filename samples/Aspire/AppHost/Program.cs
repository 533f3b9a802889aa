using Microsoft.Extensions.Configuration;

var builder = DistributedApplication.CreateBuilder(args);

// Starts Redis in a container, unless ConnectionStrings:redis names a running server.
var redis = builder.Configuration.GetConnectionString("redis") is null ? builder.AddRedis("redis") : builder.AddConnectionString("redis");

builder
    .AddDotnetProject("web", "../Web/Web.csproj")
    .WithHttpEndpoint(port: int.Parse(builder.Configuration["port"] ?? "5300"))
    .WithReference(redis)
    .WithReplicas(3);

builder.Build().Run();
