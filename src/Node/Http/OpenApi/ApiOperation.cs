using Microsoft.OpenApi;

namespace AkkaKv.Node;

/// <summary>The documentation of an <see cref="HttpRoute"/>.</summary>
/// <param name="Id">The operation ID, which client generators use as a method name.</param>
/// <param name="Summary">What the operation does.</param>
/// <param name="Parameters">The path, query and header parameters.</param>
/// <param name="Results">The responses. Every operation also has a default response with an <see cref="ErrorResponse"/>.</param>
internal sealed record ApiOperation(string Id, string Summary, ApiParameter[] Parameters, params ApiResult[] Results)
{
    public string? Details { get; init; }

    public ApiContent? Body { get; init; }

    /// <summary>An operation that responds with status 200 and a JSON body.</summary>
    public static ApiOperation Returning<T>(string id, string summary, params ApiParameter[] parameters) =>
        new(id, summary, parameters, ApiResult.Ok<T>("Success."));
}

/// <summary>Builds parameters on demand instead of during startup.</summary>
internal delegate ApiParameter[] ApiParameters();

internal sealed record ApiParameter(string Name, string Description, ApiType Type = ApiType.String)
{
    public ApiLocation In { get; init; } = ApiLocation.Query;

    public bool IsRequired { get; init; }

    public static ApiParameter Required(string name, string description, ApiType type = ApiType.String) =>
        new(name, description, type) { IsRequired = true };

    public static ApiParameter Header(string name, string description) => new(name, description) { In = ApiLocation.Header };

    public ApiParameter AsRequired() => this with { IsRequired = true };

    public ApiParameter InPath() => this with { In = ApiLocation.Path, IsRequired = true };
}

/// <summary>A response. If several contents have the same media type, the body matches one of them.</summary>
internal sealed record ApiResult(int Status, string Description, params ApiContent[] Contents)
{
    public static ApiResult ChangeRejected => Error(409, "The change is not possible, or no majority accepted it in time.");

    public ApiParameter[] Headers { get; init; } = [];

    public static ApiResult Ok<T>(string description) => new(StatusCodes.Status200OK, description, ApiContent.Json<T>());

    public static ApiResult Ok(string description, string mediaType) => new(200, description, new ApiContent(mediaType));

    public static ApiResult Error(int status, string description) => new(status, description, ApiContent.Json<ErrorResponse>());
}

/// <summary>A request or response body.</summary>
/// <param name="MediaType">The content type.</param>
/// <param name="Contract">The type of the JSON body, or of each line of a stream. Null if the body has no schema.</param>
internal sealed record ApiContent(string MediaType, Type? Contract = null)
{
    public static ApiContent Binary => new("application/octet-stream");

    public static ApiContent Json<T>() => new("application/json", typeof(T));

    public static ApiContent JsonLines<T>() => new("application/x-ndjson", typeof(T));
}

/// <summary>A parameter's type. With a field of one of the OpenAPI library's enums, startup would load that library.</summary>
internal enum ApiType
{
    String = JsonSchemaType.String,
    Integer = JsonSchemaType.Integer,
    Number = JsonSchemaType.Number,
    Boolean = JsonSchemaType.Boolean,
    Array = JsonSchemaType.Array,
}

internal enum ApiLocation
{
    Query = ParameterLocation.Query,
    Header = ParameterLocation.Header,
    Path = ParameterLocation.Path,
}
