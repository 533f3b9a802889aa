using System.Buffers;
using System.IO.Pipelines;
using System.Security.Claims;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.Extensions.Logging;
using Microsoft.IdentityModel.JsonWebTokens;
using Service = Microsoft.Azure.SignalR.Protocol;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>A loopback stand-in for Azure SignalR Service, which relays clients over one connection of the real SDK.</summary>
internal sealed class MockSignalRService : IAsyncDisposable
{
    private readonly Service.ServiceProtocol _protocol = new();
    private readonly ConcurrentDictionary<string, ConnectionContext> _clients = new();
    private readonly SemaphoreSlim _writeLock = new(1);
    private readonly WebApplication _app;

    // The SDK redirects clients before it has connected, and drops a connection whose first message is not the handshake response.
    private readonly TaskCompletionSource<PipeWriter> _server = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public MockSignalRService()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddConnections();
        _app = builder.Build();
        _app.Urls.Add("http://127.0.0.1:0");
        _app.MapConnections("/server", connection => connection.Run(ServeServerAsync));
        _app.MapConnections("/client", connection => connection.Run(ServeClientAsync));
    }

    public string ConnectionString => $"Endpoint=http://127.0.0.1;Port={new Uri(_app.Urls.Single()).Port};AccessKey={new string('k', 44)}";

    public Task StartAsync() => _app.StartAsync();

    public async ValueTask DisposeAsync()
    {
        await _app.StopAsync();
        await _app.DisposeAsync();
    }

    private async Task ServeServerAsync(ConnectionContext server)
    {
        server.Features.Get<ITransferFormatFeature>()!.ActiveFormat = TransferFormat.Binary;
        while (await server.Transport.Input.ReadAsync() is { IsCompleted: false, IsCanceled: false, Buffer: var buffer })
        {
            while (_protocol.TryParseMessage(ref buffer, out var message))
            {
                if (message is Service.HandshakeRequestMessage)
                    await AcceptServerAsync(server.Transport.Output);
                else if (message is Service.PingMessage)
                    await SendAsync(Service.PingMessage.Instance);
                else if (message is Service.ConnectionDataMessage data && _clients.TryGetValue(data.ConnectionId, out var client))
                    await client.Transport.Output.WriteAsync(data.Payload.ToArray());
            }

            server.Transport.Input.AdvanceTo(buffer.Start, buffer.End);
        }
    }

    private async Task AcceptServerAsync(PipeWriter server)
    {
        await server.WriteAsync(_protocol.GetMessageBytes(new Service.HandshakeResponseMessage()));
        _server.SetResult(server);
    }

    private async Task ServeClientAsync(ConnectionContext client)
    {
        var token = new JsonWebToken($"{client.GetHttpContext()!.Request.Headers.Authorization}"["Bearer ".Length..]);

        // The SDK shortens claim types as JWT handlers do, so the receiver has to map them back.
        var types = JsonWebTokenHandler.DefaultInboundClaimTypeMap;
        var claims = token.Claims.Select(claim => new Claim(types.TryGetValue(claim.Type, out var type) ? type : claim.Type, claim.Value));
        _clients[client.ConnectionId] = client;
        await SendAsync(new Service.OpenConnectionMessage(client.ConnectionId, [.. claims]) { Protocol = "json" });
        while (await client.Transport.Input.ReadAsync() is { IsCompleted: false, IsCanceled: false, Buffer: var buffer })
        {
            await SendAsync(new Service.ConnectionDataMessage(client.ConnectionId, buffer));
            client.Transport.Input.AdvanceTo(buffer.End);
        }

        _clients.TryRemove(client.ConnectionId, out _);
        await SendAsync(new Service.CloseConnectionMessage(client.ConnectionId));
    }

    private async Task SendAsync(Service.ServiceMessage message)
    {
        var server = await _server.Task.InTime();
        await _writeLock.WaitAsync();
        try
        {
            await server.WriteAsync(_protocol.GetMessageBytes(message));
        }
        finally
        {
            _writeLock.Release();
        }
    }
}
