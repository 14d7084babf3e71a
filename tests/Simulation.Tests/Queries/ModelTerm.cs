using System.Collections.Concurrent;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A field's value, compared without the product's encoding. The workload's strings are ASCII.</summary>
/// <param name="Kind">0 for a Boolean, 1 for a number and 2 for a string.</param>
/// <param name="Number">The number, or 1 for true.</param>
/// <param name="Text">The string.</param>
internal readonly record struct ModelTerm(int Kind, decimal Number, string Text = "")
{
    private const int OrderedCharacters = 256;

    private static readonly ConcurrentDictionary<string, ModelTerm> Parsed = new();

    /// <summary>The part of the term that decides the order of rows.</summary>
    public ModelTerm Ordered => this with { Text = Text[..Math.Min(Text.Length, OrderedCharacters)] };

    public static int Compare(ModelTerm left, ModelTerm right) => (left.Kind, left.Number) != (right.Kind, right.Number)
        ? (left.Kind, left.Number).CompareTo((right.Kind, right.Number))
        : string.CompareOrdinal(left.Text, right.Text);

    /// <summary>The terms of a value, or of one of its properties.</summary>
    public static List<ModelTerm> In(string json, string? property = null)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            var field = document.RootElement;
            if (property is not null && (field.ValueKind != JsonValueKind.Object || !field.TryGetProperty(property, out field))) return [];
            return field.ValueKind == JsonValueKind.Array ? [.. field.EnumerateArray().SelectMany(Of)] : Of(field).ToList();
        }
        catch (JsonException)
        {
            return [];
        }
    }

    public bool Matches(QueryIndex query)
    {
        var (equalTo, from, until) = (Of(query.EqualTo), Of(query.From), Of(query.Until));
        return (equalTo is null || this == equalTo)
            && (from is null || (from.Value.Kind == Kind && Compare(this, from.Value) >= 0))
            && (until is null || (until.Value.Kind == Kind && Compare(this, until.Value) < 0));
    }

    private static ModelTerm? Of(IndexValue? value) => value is null ? null : Parsed.GetOrAdd(value.Json, json => In(json)[0]);

    private static IEnumerable<ModelTerm> Of(JsonElement element) => element.ValueKind switch
    {
        JsonValueKind.False => [new ModelTerm(0, 0)],
        JsonValueKind.True => [new ModelTerm(0, 1)],
        JsonValueKind.Number => [new ModelTerm(1, element.GetDecimal())],
        JsonValueKind.String => [new ModelTerm(2, 0, element.GetString()!)],
        _ => [],
    };
}
