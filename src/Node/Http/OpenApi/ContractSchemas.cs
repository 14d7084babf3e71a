using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.OpenApi;
using Microsoft.OpenApi;

namespace AkkaKv.Node;

/// <summary>Makes the generated JSON schemas follow the conventions in <see cref="ApiJson"/>.</summary>
internal static class ContractSchemas
{
    /// <summary>Configures the serializer options from which ASP.NET Core derives the schemas.</summary>
    public static void Configure(JsonSerializerOptions options)
    {
        options.NumberHandling = JsonNumberHandling.Strict;
        options.TypeInfoResolver = ApiJsonContext.Default.WithAddedModifier(type =>
        {
            foreach (var property in type.Properties)
            {
                // A custom converter would hide the property's schema. Ours do not change the shape of the JSON.
                property.CustomConverter = null;
                property.IsRequired = !property.IsGetNullable || WritesNull(property);
                if (!property.IsRequired) property.IsGetNullable = property.IsSetNullable = false;
            }
        });
    }

    /// <summary>Removes <c>null</c> from the type of optional properties, which are omitted instead.</summary>
    public static Task TransformAsync(OpenApiSchema schema, OpenApiSchemaTransformerContext context, CancellationToken _)
    {
        if (context.JsonPropertyInfo is not { IsRequired: true }) schema.Type &= ~JsonSchemaType.Null;
        return Task.CompletedTask;
    }

    /// <summary>Does the same for optional objects, which ASP.NET Core wraps in a union with <c>null</c> after transformers run.</summary>
    public static void UnwrapOptionalObjects(OpenApiDocument document)
    {
        foreach (var schema in document.Components!.Schemas!.Values)
        {
            if (schema.Properties is not { } properties) continue;
            foreach (var (name, property) in properties.ToList())
            {
                if (property.OneOf is [{ Type: JsonSchemaType.Null }, var reference]) properties[name] = reference;
            }
        }
    }

    /// <summary>Allows a plain string as an entry of <see cref="MultiGetBody.Keys"/>, which the C# type cannot express.</summary>
    public static void AllowPlainKeys(OpenApiDocument document)
    {
        var keys = (OpenApiSchema)document.Components!.Schemas![nameof(MultiGetBody)].Properties!["keys"];
        keys.Items = new OpenApiSchema { AnyOf = [new OpenApiSchema { Type = JsonSchemaType.String }, keys.Items!] };
    }

    private static bool WritesNull(JsonPropertyInfo property) =>
        property.AttributeProvider?.GetCustomAttributes(typeof(JsonIgnoreAttribute), inherit: false)
            is [JsonIgnoreAttribute { Condition: JsonIgnoreCondition.Never }];
}
