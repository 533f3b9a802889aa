using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.OpenApi;
using Microsoft.OpenApi;
using PresenceTracker.Host.Tokens;

namespace PresenceTracker.Host.Http;

/// <summary>
/// Completes the OpenAPI document for client generators. The endpoints parse their own parameters and bodies, to give precise errors, so
/// ASP.NET Core cannot infer those types.
/// </summary>
internal static class OpenApiDescription
{
    private const string Bearer = "bearer";

    public static void Configure(OpenApiOptions options)
    {
        // The default is 3.2, which openapi-typescript 7 does not support.
        options.OpenApiVersion = OpenApiSpecVersion.OpenApi3_1;
        options.AddSchemaTransformer(DescribeSchema).AddOperationTransformer(DescribeOperation).AddDocumentTransformer(DescribeDocument);
    }

    private static Task DescribeDocument(OpenApiDocument document, OpenApiDocumentTransformerContext _1, CancellationToken _2)
    {
        document.Info = new OpenApiInfo { Title = HostProgram.Name, Version = HostProgram.Version };
        var scheme = new OpenApiSecurityScheme
        {
            Type = SecuritySchemeType.Http,
            Scheme = Bearer,
            Description = "The API key or a user token. A server that is configured with neither needs no credential.",
        };
        document.AddComponent(Bearer, scheme);

        // Behind a proxy, the request's scheme and host may not be the public ones.
        foreach (var server in document.Servers ?? [])
            server.Url = Uri.TryCreate(server.Url, UriKind.Absolute, out var url) ? $"/{url.AbsolutePath.Trim('/')}" : "/";

        // The only optional member of a request body.
        document.Components!.Schemas!["PresenceLine"].Required!.Remove("meta");
        return Task.CompletedTask;
    }

    private static Task DescribeOperation(OpenApiOperation operation, OpenApiOperationTransformerContext context, CancellationToken _)
    {
        DescribeParameters(operation);
        DescribeBody(operation);
        if (!context.Description.ActionDescriptor.EndpointMetadata.Contains(EndpointAccess.Anyone))
            operation.Security = [new() { [new OpenApiSecuritySchemeReference(Bearer, context.Document)] = [] }];
        return Task.CompletedTask;
    }

    private static Task DescribeSchema(OpenApiSchema schema, OpenApiSchemaTransformerContext context, CancellationToken _)
    {
        var type = context.JsonTypeInfo.Type;
        if (type == typeof(JsonObject))
        {
            // Generators treat an object without declared members as one that must be empty.
            schema.AdditionalProperties = new OpenApiSchema();
        }
        else if (type == typeof(ProblemDetails))
        {
            schema.Properties!["code"] = new OpenApiSchema { Type = JsonSchemaType.String, Description = "The stable error code." };
        }
        else if (type.Name == "PresenceEntry")
        {
            schema.Properties!["phx_index"] = new OpenApiSchema
            {
                Type = JsonSchemaType.Integer,
                Description = "The position of a page's row.",
            };
        }
        else if (schema.Type is { } types && types.HasFlag(JsonSchemaType.Integer))
        {
            // The web defaults also read numbers from strings, but the server never writes them that way.
            (schema.Type, schema.Pattern) = (types & ~JsonSchemaType.String, null);
        }
        else if (schema is { Properties: { } properties, Required: null or { Count: 0 } })
        {
            // Only constructor parameters are inferred as required, but responses always have all their members.
            schema.Required = properties.Keys.ToHashSet();
        }

        return Task.CompletedTask;
    }

    private static void DescribeParameters(OpenApiOperation operation)
    {
        foreach (var parameter in operation.Parameters?.OfType<OpenApiParameter>() ?? [])
        {
            parameter.Required |=
                (operation.OperationId, parameter.Name)
                    is ("Ban" or "Unban" or "InspectPresenceUser" or "ForgetPresenceLastSeen", "key" or "seconds");
            parameter.Schema = parameter.Name switch
            {
                "offset" or "limit" or "seconds" => new OpenApiSchema { Type = JsonSchemaType.Integer },
                "nodes" or "since" or "messages" or "disconnect" => new OpenApiSchema { Type = JsonSchemaType.Boolean },
                _ => parameter.Schema,
            };
        }
    }

    private static void DescribeBody(OpenApiOperation operation)
    {
        if (operation.RequestBody?.Content is not { } content)
            return;

        // The endpoints accept any content type, but generators work best with exactly one.
        content.Remove("*/*");
        if (content.Remove("application/x-ndjson", out var line))
            content["application/json"] = new OpenApiMediaType
            {
                Schema = new OpenApiSchema { Type = JsonSchemaType.Array, Items = line.Schema },
            };
    }
}
