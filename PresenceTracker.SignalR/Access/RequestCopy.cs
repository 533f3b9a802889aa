using System.Net;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Primitives;

namespace PresenceTracker.SignalR.Access;

/// <summary>What authentication schemes and middleware read from a request, kept to ask them about it again. Immutable.</summary>
internal sealed class RequestCopy(HttpContext original)
{
    private readonly string _method = original.Request.Method;
    private readonly string _scheme = original.Request.Scheme;
    private readonly PathString _pathBase = original.Request.PathBase;
    private readonly PathString _path = original.Request.Path;
    private readonly QueryString _query = original.Request.QueryString;
    private readonly KeyValuePair<string, StringValues>[] _headers = [.. original.Request.Headers];
    private readonly KeyValuePair<string, object?>[] _routeValues = [.. original.Request.RouteValues];
    private readonly IPAddress? _remoteAddress = original.Connection.RemoteIpAddress;
    private readonly int _localPort = original.Connection.LocalPort;

    public void ApplyTo(HttpContext copy)
    {
        var request = copy.Request;
        request.Method = _method;
        request.Scheme = _scheme;
        request.PathBase = _pathBase;
        request.Path = _path;
        request.QueryString = _query;
        foreach (var (name, values) in _headers)
            request.Headers[name] = values;
        request.ContentLength = null;
        request.RouteValues = new RouteValueDictionary(_routeValues);
        copy.Connection.RemoteIpAddress = _remoteAddress;
        copy.Connection.LocalPort = _localPort;
    }
}
