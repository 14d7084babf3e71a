using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Strict parsing of the JSON bodies of key routes. Every method throws <see cref="BadHttpInput"/> for invalid input.</summary>
internal static class JsonBody
{
    /// <summary>Fits the largest allowed request with base64 values, property names and escapes.</summary>
    private const int BodyLimit = 2 * MultiRequest.MaximumBytes;

    public static JsonDocumentOptions Options => new() { AllowDuplicateProperties = false };

    public static async Task<JsonDocument> ParseAsync(HttpRequest http)
    {
        var body = await RequestBody.ReadAsync(http, BodyLimit, (bytes, limit) => new RequestTooLarge(bytes, limit)).ConfigureAwait(false);
        try
        {
            return JsonDocument.Parse(body.AsMemory(PreambleLengthOf(body)), Options);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new BadHttpInput($"The body is not JSON: {e.Message}");
        }
    }

    /// <summary>The length of the byte order mark at the start of a body.</summary>
    public static int PreambleLengthOf(ReadOnlySpan<byte> body)
    {
        if (body is [0xff, 0xfe, ..] or [0xfe, 0xff, ..]) throw new BadHttpInput("The body is UTF-16. Send it as UTF-8.");
        return body.StartsWith(Encoding.UTF8.Preamble) ? Encoding.UTF8.Preamble.Length : 0;
    }

    public static ImmutableArray<T> ReadList<T>(JsonElement entries, string list, Func<JsonElement, T> read)
    {
        if (entries.ValueKind != JsonValueKind.Array) throw new BadHttpInput($"'{list}' must be a list.");
        // Checked before the entries are read, because there may be millions of them.
        if (entries.GetArrayLength() > MultiRequest.MaximumEntries)
            throw new BadHttpInput(new TooManyEntries(entries.GetArrayLength(), MultiRequest.MaximumEntries));
        var all = ImmutableArray.CreateBuilder<T>(entries.GetArrayLength());
        foreach (var entry in entries.EnumerateArray()) all.Add(ReadEntry(entry, list, all.Count, read));
        return all.MoveToImmutable();
    }

    public static T ReadEntry<T>(JsonElement entry, string list, int index, Func<JsonElement, T> read)
    {
        try
        {
            return read(entry);
        }
        catch (Exception e) when (e is BadHttpInput or InvalidOperationException)
        {
            // JsonElement throws InvalidOperationException for property names that are not valid Unicode.
            throw new BadHttpInput($"Entry {index} of '{list}': {e.Message}");
        }
    }

    public static JsonElement Checked(JsonElement entry, string[] known)
    {
        if (entry.ValueKind != JsonValueKind.Object) throw new BadHttpInput("it must be an object.");
        foreach (var property in entry.EnumerateObject())
        {
            if (!known.Contains(property.Name))
                throw new BadHttpInput($"unknown property '{property.Name}'. Valid properties: {string.Join(", ", known)}.");
        }

        return entry;
    }

    /// <summary>Reads a string property, or its base64 variant, whose name ends in <c>64</c>.</summary>
    public static byte[] BytesOf(JsonElement entry, string name)
    {
        var text = StringOf(entry, name);
        var base64 = StringOf(entry, name + "64");
        if ((text is null) == (base64 is null)) throw new BadHttpInput($"exactly one of {name} and {name}64 is required.");
        if (text is not null) return Utf8Of(text.Value, name);
        // Most values are decoded without a UTF-16 copy, which would triple their memory.
        if (IsUnescaped(base64!.Value, out _) && base64.Value.TryGetBytesFromBase64(out var bytes)) return bytes;
        try
        {
            return Convert.FromBase64String(Text(base64.Value, name + "64")!);
        }
        catch (FormatException)
        {
            throw new BadHttpInput($"{name}64 is not base64.");
        }
    }

    public static string? TextOf(JsonElement entry, string name) => StringOf(entry, name) is { } text ? Text(text, name) : null;

    public static string? Text(JsonElement text, string name)
    {
        try
        {
            return text.GetString();
        }
        catch (InvalidOperationException)
        {
            // The string contains an escaped lone surrogate, which UTF-8 cannot encode.
            throw new BadHttpInput($"{name} is not valid Unicode; send binary data as base64 in key64 or value64.");
        }
    }

    private static JsonElement? StringOf(JsonElement entry, string name)
    {
        if (!entry.TryGetProperty(name, out var property)) return null;
        return property.ValueKind == JsonValueKind.String ? property : throw new BadHttpInput($"{name} must be a string.");
    }

    private static byte[] Utf8Of(JsonElement text, string name) =>
        IsUnescaped(text, out var raw) && Utf8.IsValid(raw) ? raw.ToArray() : Encoding.UTF8.GetBytes(Text(text, name)!);

    private static bool IsUnescaped(JsonElement text, out ReadOnlySpan<byte> raw)
    {
        raw = JsonMarshal.GetRawUtf8Value(text)[1..^1];
        return !raw.Contains((byte)'\\');
    }
}
