using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.SignalR;

namespace PlanningPoker;

/// <summary>
/// Gives each browser tab a user ID, so that its guest keeps the seat through a reload. Use your sign-in instead, if you have one.
/// </summary>
public sealed class GuestIds : IUserIdProvider
{
    // A hash, because other members can learn the ID.
    public string? GetUserId(HubConnectionContext connection) =>
        connection.GetHttpContext()?.Request.Query["guest"] is [{ Length: >= 16 } secret]
            ? Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(secret)))
            : null;
}
