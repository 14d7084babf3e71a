using System.Text.Json;

namespace AkkaKv.Protocol;

/// <summary>The value of a projection's offset key. It is JSON text, whichever serializer the client uses.</summary>
/// <param name="Offset">The offset of the last processed event.</param>
/// <param name="Tag">The tag in whose index the offset lies; null for the index of all events.</param>
internal sealed record ProjectionOffset(long Offset, string? Tag)
{
    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web);

    /// <summary>Reads the offset from a key; 0 if the key has no value.</summary>
    /// <exception cref="InvalidOperationException">The key holds something other than an offset for this tag.</exception>
    public static async Task<long> ReadAsync(AkkaKvTransaction transaction, string key, string? tag)
    {
        if (await transaction.GetValueAsync<string>(key).ConfigureAwait(false) is not { } text) return 0;
        const string advice = "Give each projection its own offset key.";
        if (Parse(text) is not { Offset: > 0 } stored)
            throw new InvalidOperationException($"The key '{key}' does not hold the offset of a projection. {advice}");
        return stored.Tag == tag
            ? stored.Offset
            : throw new InvalidOperationException($"The key '{key}' holds an offset for {Name(stored.Tag)}, not {Name(tag)}. {advice}");
    }

    public void Write(AkkaKvTransaction transaction, string key) => transaction.Put(key, JsonSerializer.Serialize(this, Json));

    private static string Name(string? tag) => tag is null ? "all events" : $"the tag '{tag}'";

    private static ProjectionOffset? Parse(string text)
    {
        try
        {
            return JsonSerializer.Deserialize<ProjectionOffset>(text, Json);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
