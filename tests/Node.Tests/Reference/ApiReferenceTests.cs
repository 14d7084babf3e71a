using System.Text.Json;

namespace AkkaKv.Node.Tests;

/// <summary>Generates the route tables from the OpenAPI document.</summary>
public sealed class ApiReferenceTests
{
    private const string KeysTag = "Keys";

    [Fact]
    public async Task Http_page_should_list_the_key_routes()
    {
        var document = JsonElement.Parse(await OpenApiGenerator.GenerateAsync());

        ReferencePage.AssertCurrent("http.md", _ => Group(document, TagsOf(document).Single(tag => NameOf(tag) == KeysTag)));
    }

    [Fact]
    public async Task Admin_page_should_list_all_other_routes()
    {
        var document = JsonElement.Parse(await OpenApiGenerator.GenerateAsync());

        ReferencePage.AssertCurrent("admin-api.md", _ => TagsOf(document).Where(tag => NameOf(tag) != KeysTag)
            .SelectMany(tag => Group(document, tag).Prepend($"\n## {NameOf(tag)}\n")));
    }

    private static JsonElement.ArrayEnumerator TagsOf(JsonElement document) => document.GetProperty("tags").EnumerateArray();

    private static string NameOf(JsonElement item) => item.GetProperty("name").GetString()!;

    private static IEnumerable<string> Group(JsonElement document, JsonElement tag)
    {
        var rows =
            from path in document.GetProperty("paths").EnumerateObject()
            from method in path.Value.EnumerateObject()
            where method.Value.GetProperty("tags")[0].GetString() == NameOf(tag)
            select Row($"{method.Name.ToUpperInvariant()} {path.Name}", method.Value);
        var introduction = tag.GetProperty("description").GetString()!.ReplaceLineEndings("\n").Split("\n\n")[0];
        return [introduction, "", .. ReferencePage.Table(["Request", "Purpose", "Optional parameters"], rows)];
    }

    private static string[] Row(string route, JsonElement operation)
    {
        JsonElement[] parameters = operation.TryGetProperty("parameters", out var all) ? [.. all.EnumerateArray()] : [];
        var namesByRequired = parameters.Where(parameter => parameter.GetProperty("in").GetString() == "query")
            .ToLookup(parameter => parameter.TryGetProperty("required", out var required) && required.GetBoolean(), NameOf);
        var query = string.Join('&', namesByRequired[true].Select(name => $"{name}="));
        var optional = string.Join(", ", namesByRequired[false].Select(name => $"`{name}`"));
        return [query.Length == 0 ? $"`{route}`" : $"`{route}?{query}`", operation.GetProperty("summary").GetString()!, optional];
    }
}
