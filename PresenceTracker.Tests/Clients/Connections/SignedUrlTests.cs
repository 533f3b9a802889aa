using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Clients.Connections;

public sealed class SignedUrlTests
{
    private const string Query = "?Expires=1&Signature=abc";

    [Fact]
    public async Task The_client_leaves_a_signed_URL_unchanged_and_sends_its_ID_in_a_call()
    {
        await using var app = await HubApp.StartAsync(map: pipeline => pipeline.Use(CheckSignatureAsync));
        await using var client = new PresenceHubClient($"{app.Hub}{Query}");
        client.Start();

        await new PresenceRoom(client, "lobby").JoinAsync("ann").InTime();

        Assert.NotEqual(default, Assert.Single(app.Tracker.List("lobby")).Attempt);
    }

    private static Task CheckSignatureAsync(HttpContext context, RequestDelegate next) =>
        context.Request.QueryString.Value == Query ? next(context) : Results.Unauthorized().ExecuteAsync(context);
}
