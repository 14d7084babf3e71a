using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Json.Schema;

namespace AkkaKv.Node.Tests;

/// <summary>Validates JSON bodies against an OpenAPI document. Unlike the document itself, it rejects undocumented fields.</summary>
internal sealed class OpenApiChecker
{
    private readonly JsonNode _document;

    public OpenApiChecker(string document)
    {
        _document = JsonNode.Parse(document.Replace("#/components/schemas/", "#/$defs/", StringComparison.Ordinal))!;
        foreach (var (_, schema) in Schemas.Where(named => named.Value!["properties"] is not null)) schema!["additionalProperties"] = false;
    }

    /// <summary>Every operation, as <c>METHOD path</c>.</summary>
    public IEnumerable<string> Routes => _document["paths"]!.AsObject()
        .SelectMany(path => path.Value!.AsObject().Select(method => $"{method.Key.ToUpperInvariant()} {path.Key}"));

    private JsonObject Schemas => _document["components"]!["schemas"]!.AsObject();

    public JsonNode Operation(string route) => _document["paths"]![route.Split(' ')[1]]![route.Split(' ')[0].ToLowerInvariant()]!;

    public IEnumerable<string> RequestErrors(string route, string body) =>
        Errors(Operation(route)["requestBody"]!["content"]!["application/json"]!["schema"]!, body);

    public IEnumerable<string> ResponseErrors(string route, KvResponse response)
    {
        var status = ((int)response.Status).ToString(CultureInfo.InvariantCulture);
        var responses = Operation(route)["responses"]!;
        if ((responses[status] ?? ((int)response.Status >= 400 ? responses["default"] : null)) is not { } documented)
            return [$"status {status} is not documented"];
        if (response.Body.Length == 0) return [];
        var mediaType = response.Header("Content-Type")?.Split(';')[0] ?? "text/plain";
        if ((documented["content"]?[mediaType] ?? documented["content"]?["*/*"]) is not { } content)
            return [$"{mediaType} is not documented for status {status}"];
        return content["schema"] is { } schema
            ? response.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).SelectMany(line => Errors(schema, line))
            : [];
    }

    private List<string> Errors(JsonNode schema, string json)
    {
        var root = schema.DeepClone();
        root["$defs"] = Schemas.DeepClone();
        var options = new BuildOptions { Dialect = Dialect.Draft202012, SchemaRegistry = new SchemaRegistry() };
        var result = JsonSchema.Build(JsonSerializer.SerializeToElement(root), options)
            .Evaluate(JsonElement.Parse(json), new EvaluationOptions { OutputFormat = OutputFormat.List });
        if (result.IsValid) return [];
        var details = (result.Details ?? []).SelectMany(
            detail => detail.Errors?.Select(error => $"{detail.InstanceLocation}: {error.Value}") ?? []);
        return [.. details, $"in {json}"];
    }
}
