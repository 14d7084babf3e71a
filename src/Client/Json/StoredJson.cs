using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace AkkaKv.Protocol;

/// <summary>System.Text.Json options for stored data: a value either reads back as it was written, or is rejected.</summary>
/// <remarks>
/// By default, System.Text.Json silently skips fields, read-only members and the members of derived types. These options include fields
/// (<see cref="ImplicitFields"/>), restore read-only members (<see cref="ReadOnlyMember"/>) and reject the remaining cases
/// (<see cref="DataLossCheck"/>, <see cref="LossyTypeConverter"/>). Only writes are checked, so existing data stays readable. Plain JSON
/// has none of these rules.
/// </remarks>
internal sealed class StoredJson
{
    private readonly MemberNames? _names;

    /// <summary>Derives the options from the application's, whose converters take precedence.</summary>
    public StoredJson(JsonSerializerOptions options, bool isPlain)
    {
        var resolver = options.TypeInfoResolver ?? DefaultResolver();
        if (isPlain)
        {
            ReadOptions = WriteOptions = ReadOnly(new JsonSerializerOptions(options) { TypeInfoResolver = resolver });
            return;
        }

        // Other writers do not put the type discriminator first.
        var withFields = new JsonSerializerOptions(options) { IncludeFields = true, AllowOutOfOrderMetadataProperties = true };
        if (!options.IncludeFields)
        {
            resolver = new FieldResolver(resolver);
            withFields.PropertyNamingPolicy = new FieldResolver.Naming(options.PropertyNamingPolicy);
        }

        withFields.TypeInfoResolver = resolver;
        withFields.MakeReadOnly();

        resolver = resolver.WithAddedModifier(contract => ReadOnlyMember.AddSetters(contract, withFields));
        if (!options.IncludeFields) resolver = resolver.WithAddedModifier(new ImplicitFields(withFields).AddTo);
        if (options is { IncludeFields: false, ReferenceHandler: null })
            resolver = resolver.WithAddedModifier(contract => BackReferences.AddTo(contract, withFields));
        ReadOptions = ReadOnly(new JsonSerializerOptions(withFields) { TypeInfoResolver = resolver });
        WriteOptions = ReadOnly(new JsonSerializerOptions(withFields)
        {
            TypeInfoResolver = resolver.WithAddedModifier(contract => DataLossCheck.AddTo(contract, ReadOptions)),
            Converters = { new LossyTypeConverter(), new StrictStringConverter() },
        });
        _names = new MemberNames(ReadOptions);
    }

    /// <summary>True if the application has selected plain JSON for the whole process, which needs no change to its code.</summary>
    public static bool IsPlainByDefault => AppContext.TryGetSwitch("AkkaKv.PlainJson", out var isEnabled) && isEnabled;

    /// <summary>The options for deserializing.</summary>
    public JsonSerializerOptions ReadOptions { get; }

    /// <summary>
    /// The options for serializing, which throws <see cref="NotSupportedException"/> if data would be lost. Serialize inside
    /// <see cref="BackReferences.Enter"/>.
    /// </summary>
    public JsonSerializerOptions WriteOptions { get; }

    /// <inheritdoc cref="MemberNames.Align"/>
    public ReadOnlySpan<byte> AlignNames(ReadOnlySpan<byte> json, JsonTypeInfo contract) =>
        _names is null ? json : _names.Align(json, contract);

    private static JsonSerializerOptions ReadOnly(JsonSerializerOptions options)
    {
        options.MakeReadOnly();
        return options;
    }

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "Reflection is switched off in trimmed applications.")]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "Reflection is switched off in AOT applications.")]
    private static IJsonTypeInfoResolver DefaultResolver() =>
        JsonSerializer.IsReflectionEnabledByDefault ? new DefaultJsonTypeInfoResolver() : JsonTypeInfoResolver.Combine();
}
