using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace AkkaKv.Protocol;

/// <summary>System.Text.Json options for stored data: a value either reads back as it was written, or is rejected.</summary>
/// <remarks>
/// By default, System.Text.Json silently skips fields, read-only members and the members of derived types. These options include fields,
/// restore read-only members (<see cref="ReadOnlyMembers"/>) and reject the remaining cases (<see cref="DataLossCheck"/>,
/// <see cref="LossyTypeConverter"/>). Only writes are checked, so existing data stays readable.
/// </remarks>
internal sealed class LosslessJson
{
    /// <summary>Derives the options from the application's, whose converters take precedence.</summary>
    public LosslessJson(JsonSerializerOptions options)
    {
        var resolver = options.TypeInfoResolver ?? DefaultResolver();
        var withFields = new JsonSerializerOptions(options) { IncludeFields = true, TypeInfoResolver = resolver };
        withFields.MakeReadOnly();

        resolver = resolver.WithAddedModifier(new ReadOnlyMembers(withFields).AddSetters);
        if (!options.IncludeFields) resolver = resolver.WithAddedModifier(MakeFieldsOptional);
        ReadOptions = new JsonSerializerOptions(withFields) { TypeInfoResolver = resolver };
        ReadOptions.MakeReadOnly();

        WriteOptions = new JsonSerializerOptions(withFields)
        {
            TypeInfoResolver = resolver.WithAddedModifier(contract => DataLossCheck.AddTo(contract, ReadOptions)),
            Converters = { new LossyTypeConverter(), new StrictStringConverter() },
        };
        WriteOptions.MakeReadOnly();
    }

    /// <summary>The options for deserializing.</summary>
    public JsonSerializerOptions ReadOptions { get; }

    /// <summary>The options for serializing, which throws <see cref="NotSupportedException"/> if data would be lost.</summary>
    public JsonSerializerOptions WriteOptions { get; }

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "Reflection is switched off in trimmed applications.")]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "Reflection is switched off in AOT applications.")]
    private static IJsonTypeInfoResolver DefaultResolver() =>
        JsonSerializer.IsReflectionEnabledByDefault ? new DefaultJsonTypeInfoResolver() : JsonTypeInfoResolver.Combine();

    /// <summary>Values stored by earlier releases have no fields, not even <c>required</c> ones.</summary>
    private static void MakeFieldsOptional(JsonTypeInfo contract)
    {
        foreach (var property in contract.Properties)
        {
            if (property.AttributeProvider is System.Reflection.FieldInfo) property.IsRequired = false;
        }
    }
}
