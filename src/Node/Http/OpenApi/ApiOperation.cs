using Microsoft.OpenApi;

namespace AkkaKv.Node;

/// <summary>The documentation of one HTTP method on one path.</summary>
/// <param name="Route">The method and path, such as <c>GET /kv/{key}</c>.</param>
/// <param name="Id">The operation ID, which client generators use as a method name.</param>
/// <param name="Summary">What the operation does.</param>
/// <param name="Parameters">The path, query and header parameters.</param>
/// <param name="Results">The responses. Every operation also has a default response with an <see cref="ErrorResponse"/>.</param>
internal sealed record ApiOperation(string Route, string Id, string Summary, ApiParameter[] Parameters, params ApiResult[] Results)
{
    public string Method => Route.Split(' ')[0];

    public string Path => Route.Split(' ')[1];

    public string? Details { get; init; }

    public ApiContent? Body { get; init; }
}

internal sealed record ApiParameter(string Name, string Description, JsonSchemaType Type = JsonSchemaType.String)
{
    public ParameterLocation In { get; init; } = ParameterLocation.Query;

    public bool IsRequired { get; init; }

    public ApiParameter AsRequired() => this with { IsRequired = true };

    public ApiParameter InHeader() => this with { In = ParameterLocation.Header };

    public ApiParameter InPath() => this with { In = ParameterLocation.Path, IsRequired = true };
}

/// <summary>A response. If several contents have the same media type, the body matches one of them.</summary>
internal sealed record ApiResult(int Status, string Description, params ApiContent[] Contents)
{
    public ApiParameter[] Headers { get; init; } = [];

    public static ApiResult Ok<T>(string description) => new(StatusCodes.Status200OK, description, ApiContent.Json<T>());

    public static ApiResult Error(int status, string description) => new(status, description, ApiContent.Json<ErrorResponse>());
}

/// <summary>A request or response body.</summary>
/// <param name="MediaType">The content type.</param>
/// <param name="Contract">The type of the JSON body, or of each line of a stream. Null if the body has no schema.</param>
internal sealed record ApiContent(string MediaType, Type? Contract = null)
{
    public static ApiContent Json<T>() => new("application/json", typeof(T));

    public static ApiContent JsonLines<T>() => new("application/x-ndjson", typeof(T));
}
