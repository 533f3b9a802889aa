namespace PresenceTracker.Tests.Host.Api;

/// <summary>An operation below <c>/api</c> in a Host's OpenAPI document. Tests use it to send a valid request to every route.</summary>
/// <param name="Parameters">The query parameters, and whether the document says that they are required.</param>
internal sealed record ApiOperation(string Id, HttpMethod Method, string Path, Dictionary<string, bool> Parameters, bool RequiresBody)
{
    public bool IsStream => Path.EndsWith("/events", StringComparison.Ordinal);

    /// <summary>The names for a valid request. Two operations need a key or an owner, of which neither is required.</summary>
    public IEnumerable<string> Needed => Parameters.Keys.Where(name => name is "key" or "seconds");

    public static async Task<List<ApiOperation>> ListAsync(HostNode node)
    {
        List<ApiOperation> operations =
        [
            .. from path in (await node.GetAsync("/openapi/v1.json"))["paths"]!.AsObject()
            where path.Key.StartsWith("/api/", StringComparison.Ordinal)
            from method in path.Value!.AsObject()
            let parameters = (method.Value!["parameters"]?.AsArray() ?? []).Where(parameter => (string?)parameter!["in"] == "query")
            select new ApiOperation(
                (string)method.Value!["operationId"]!,
                HttpMethod.Parse(method.Key),
                path.Key,
                parameters.ToDictionary(parameter => (string)parameter!["name"]!, parameter => (bool?)parameter!["required"] == true),
                (bool?)method.Value!["requestBody"]?["required"] == true
            ),
        ];
        Assert.Equal(18, operations.Count);
        return operations;
    }

    /// <summary>Sends a request with these parameters. It uses a new topic and key, and has a body only if one is required.</summary>
    public async Task<HttpResponseMessage> SendAsync(HostNode node, IEnumerable<string> names, string extra = "", HttpContent? body = null)
    {
        var name = $"{Guid.NewGuid():N}";
        var path = Path.Replace("{topic}", name, StringComparison.Ordinal).Replace("{key}", name, StringComparison.Ordinal);
        var query = names.Select(parameter => $"{parameter}={(parameter == "seconds" ? "1" : name)}").Append(extra);
        if (Id == "UntrackPresence" && node.Tracker.IsReady)
            await node.PutAsync(name, name);
        using var request = new HttpRequestMessage(Method, $"{path}?{string.Join('&', query)}");
        request.Content = RequiresBody ? new StringContent($$"""{"topic":"{{name}}","key":"{{name}}"}""") : body;
        return await node.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }
}
