using System.Globalization;
using Microsoft.AspNetCore.Mvc.Abstractions;
using Microsoft.AspNetCore.Mvc.ApiExplorer;
using Microsoft.AspNetCore.OpenApi;
using Microsoft.Extensions.Hosting.Internal;
using Microsoft.OpenApi;

namespace AkkaKv.Node;

/// <summary>Generates the OpenAPI document from <see cref="RouteTable"/> and the contracts.</summary>
/// <remarks>
/// The handlers parse raw requests, so ASP.NET Core cannot infer their parameters. The generator uses a private service provider: it adds
/// nothing to node startup, and neither reads nor changes the OpenAPI and JSON options of a host application.
/// </remarks>
internal static class OpenApiGenerator
{
    private const string DocumentName = "akkakv";
    private const string TokenScheme = "token";
    private const string UserScheme = "user";

    public static async Task<byte[]> GenerateAsync()
    {
        var services = new ServiceCollection()
            .AddSingleton<IHostEnvironment>(new HostingEnvironment { ApplicationName = "AkkaKv" })
            .AddSingleton<IApiDescriptionGroupCollectionProvider, ContractTypes>()
            .ConfigureHttpJsonOptions(json => ContractSchemas.Configure(json.SerializerOptions))
            .AddOpenApi(DocumentName, options => options.AddSchemaTransformer(ContractSchemas.TransformAsync));
        using var provider = services.BuildServiceProvider();
        var document = await provider.GetRequiredKeyedService<IOpenApiDocumentProvider>(DocumentName).GetOpenApiDocumentAsync()
            .ConfigureAwait(false);
        ContractSchemas.UnwrapOptionalObjects(document);
        ContractSchemas.AllowPlainKeys(document);
        AddOverview(document);
        AddPaths(document);

        using var json = new MemoryStream();
        await document.SerializeAsJsonAsync(json, OpenApiSpecVersion.OpenApi3_1).ConfigureAwait(false);
        return json.ToArray();
    }

    private static void AddOverview(OpenApiDocument document)
    {
        document.Info = new OpenApiInfo
        {
            Title = "AkkaKv HTTP API",
            Version = typeof(OpenApiGenerator).Assembly.GetName().Version!.ToString(3),
            Description = "Any node accepts any request. Every GET route also supports HEAD. Later releases may add response fields. "
                + "The limits on sizes and counts are in docs/reference/limits.md.",
        };
        // Relative to the document's URL, because a proxy may serve the node under a path prefix.
        document.Servers = [new OpenApiServer { Url = "." }];
        document.Tags = RouteTable.Groups
            .Select(group => new OpenApiTag { Name = group.Tag, Description = ApiTags.Describe(group.Tag) }).ToHashSet();
        document.AddComponent<IOpenApiSecurityScheme>(TokenScheme, new OpenApiSecurityScheme
        {
            Type = SecuritySchemeType.Http,
            Scheme = "bearer",
            Description = "The admin token, or the viewer token for GET requests. It can also be sent in the X-AkkaKv-Token header. "
                + "A node without an admin token accepts anonymous local requests, unless access control is enforced.",
        });
        document.AddComponent<IOpenApiSecurityScheme>(UserScheme, new OpenApiSecurityScheme
        {
            Type = SecuritySchemeType.Http,
            Scheme = "basic",
            Description = "A user's name and password. They can also be sent in the X-AkkaKv-Authorization header. "
                + "They are ignored while access control is off.",
        });
    }

    private static void AddPaths(OpenApiDocument document)
    {
        document.Paths = [];
        foreach (var (tag, routes) in RouteTable.Groups)
        {
            foreach (var route in routes)
            {
                var template = route.Pattern.Replace("**", "", StringComparison.Ordinal);
                document.Paths.TryAdd(template, new OpenApiPathItem());
                var path = (OpenApiPathItem)document.Paths[template];
                path.AddOperation(HttpMethod.Parse(route.Method), Describe(document, tag, route));
            }
        }
    }

    private static OpenApiOperation Describe(OpenApiDocument document, string tag, HttpRoute route)
    {
        var operation = route.Describe();
        var described = new OpenApiOperation
        {
            OperationId = operation.Id,
            Summary = operation.Summary,
            Description = operation.Details,
            Tags = new HashSet<OpenApiTagReference> { new(tag, document) },
            Parameters = [.. operation.Parameters.Select(Describe)],
            RequestBody = operation.Body is { } body
                ? new OpenApiRequestBody { Required = route.Method == HttpMethods.Post, Content = Describe(document, [body]) }
                : null,
            Responses = [],
        };
        foreach (var result in operation.Results) Add(result.Status.ToString(CultureInfo.InvariantCulture), result);
        if (route.Rule != RouteRule.Open)
        {
            described.Security = [Requirement(TokenScheme), Requirement(UserScheme)];
            Add("401", ApiResult.Error(401, "The login or token is missing or invalid."));
            Add("403", ApiResult.Error(403, "The caller is not allowed to make this request."));
            Add("429", ApiResult.Error(429, "Too many logins have failed from this address, or the user is at its rate limit."));
            // An empty requirement makes the credentials optional.
            if (route.Rule is not (RouteRule.Viewer or RouteRule.Admin)) described.Security.Add([]);
        }

        if (route.Rule is RouteRule.Viewer or RouteRule.Admin)
        {
            described.Parameters.Add(Describe(ApiParameter.Header(
                NodeAffinity.NodeHeader, "The node that must handle the request, or * for the first member by name.")));
            Add("421", ApiResult.Error(421, "The request is addressed to another node or an unknown host name."));
        }

        Add("default", ApiResult.Error(0, "An error."));
        return described;

        OpenApiSecurityRequirement Requirement(string scheme) => new() { [new OpenApiSecuritySchemeReference(scheme, document)] = [] };

        void Add(string status, ApiResult result) => described.Responses[status] = new OpenApiResponse
        {
            Description = result.Description,
            Content = Describe(document, result.Contents),
            Headers = result.Headers.ToDictionary(
                header => header.Name,
                IOpenApiHeader (header) => new OpenApiHeader { Description = header.Description, Schema = SchemaOf(header.Type) }),
        };
    }

    private static OpenApiParameter Describe(ApiParameter parameter) => new()
    {
        Name = parameter.Name,
        In = (ParameterLocation)parameter.In,
        Required = parameter.IsRequired,
        Description = parameter.Description,
        Schema = SchemaOf(parameter.Type),
    };

    private static Dictionary<string, IOpenApiMediaType> Describe(OpenApiDocument document, ApiContent[] contents) =>
        contents.GroupBy(content => content.MediaType, content => content.Contract)
            .ToDictionary(group => group.Key, IOpenApiMediaType (group) =>
            {
                List<IOpenApiSchema> schemas = [.. group.OfType<Type>().Select(type => new OpenApiSchemaReference(type.Name, document))];
                var schema = schemas.Count > 1 ? new OpenApiSchema { OneOf = schemas } : schemas.FirstOrDefault();
                return new OpenApiMediaType { Schema = schema };
            });

    private static OpenApiSchema SchemaOf(ApiType type) =>
        new() { Type = (JsonSchemaType)type, Items = type == ApiType.Array ? SchemaOf(ApiType.String) : null };

    /// <summary>
    /// Presents each contract type to ASP.NET Core as the response of a placeholder route, so that it generates a component schema for the
    /// type. <see cref="AddPaths"/> then replaces the placeholders, because ASP.NET Core supports only one body type per status code.
    /// </summary>
    private sealed class ContractTypes : IApiDescriptionGroupCollectionProvider
    {
        public ApiDescriptionGroupCollection ApiDescriptionGroups { get; } = new([new(null, [.. All().Select(Placeholder)])], version: 1);

        private static IEnumerable<Type> All() => RouteTable.All.Select(route => route.Describe())
            .SelectMany(operation => operation.Results.SelectMany(result => result.Contents).Append(operation.Body))
            .Select(content => content?.Contract).OfType<Type>().Distinct();

        private static ApiDescription Placeholder(Type type) => new()
        {
            HttpMethod = HttpMethods.Get,
            RelativePath = type.Name,
            ActionDescriptor = new ActionDescriptor { RouteValues = { ["controller"] = type.Name }, EndpointMetadata = [] },
            SupportedResponseTypes =
            {
                new ApiResponseType { StatusCode = 200, Type = type, ApiResponseFormats = { new() { MediaType = "application/json" } } },
            },
        };
    }
}
