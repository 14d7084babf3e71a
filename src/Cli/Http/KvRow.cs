using System.Text.Json;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>One version of a key. A null value is a tombstone that is concurrent with other versions.</summary>
internal sealed record KvVersion(byte[]? Value, string? Version, string? ContentType, DateTimeOffset? ExpiresAt = null)
{
    /// <summary>True if the value was not requested. <see cref="Value"/> is then empty.</summary>
    public bool IsValueOmitted { get; init; }

    /// <summary>True if <see cref="ExpiresAt"/> was computed from a TTL, so that it is valid only on this machine's clock.</summary>
    public bool IsExpiryRelative { get; init; }

    /// <summary>True if the value is a <see cref="CollectionPart"/>, of which a key can have several.</summary>
    public bool IsPart => CollectionTypes.Of(ContentType, CollectionForm.Part) is not null;
}

/// <summary>A key with one version or several siblings.</summary>
internal sealed record KvRow(byte[] Key, IReadOnlyList<KvVersion> Versions)
{
    public bool HasSiblings => Versions.Count > 1;

    /// <summary>True in an export for a collection's parts after the first, which do not count as records.</summary>
    public bool IsContinuation { get; init; }

    /// <summary>The ETag, without quotes. Only listings in key order have one.</summary>
    public string? ETag { get; init; }

    /// <summary>Null unless the row comes from a replaced node.</summary>
    public SalvagedRecord? Salvaged { get; init; }

    /// <exception cref="FormatException">The text is not a row in the format of the HTTP API.</exception>
    /// <param name="json">One row.</param>
    /// <param name="omitsValues">True if only keys were requested, so values may be missing.</param>
    public static KvRow Parse(ReadOnlyMemory<byte> json, bool omitsValues = false)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            return Read(document.RootElement, omitsValues);
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            throw new FormatException("a row is not in the format of the HTTP API: " + error.Message, error);
        }
    }

    /// <exception cref="FormatException">A field is missing or invalid.</exception>
    /// <exception cref="InvalidOperationException">A field has the wrong JSON type.</exception>
    public static KvRow Read(JsonElement row, bool omitsValues = false)
    {
        var key = row.ReadBytes("key") ?? throw new FormatException("\"key\" or \"key64\" is missing");
        var versions = row.TryGetProperty("siblings", out var siblings)
            ? siblings.EnumerateArray().Select(version => ReadVersion(version, omitsValues)).ToList()
            : [ReadVersion(row, omitsValues)];
        var etag = row.TryGetProperty("etag", out var text) ? text.GetString() : null;
        return versions.Count > 0 ? new KvRow(key, versions) { ETag = etag } : throw new FormatException("\"siblings\" is empty");
    }

    public void WriteTo(Utf8JsonWriter writer)
    {
        writer.WriteStartObject();
        WriteFields(writer);
        writer.WriteEndObject();
    }

    public void WriteFields(Utf8JsonWriter writer)
    {
        writer.WriteBytes("key", Key);
        WriteVersions(writer);
        if (Salvaged is not null)
            writer.WriteBase64String(SalvagedRecord.FieldName, Salvaged.Encode(this));
    }

    private void WriteVersions(Utf8JsonWriter writer)
    {
        if (!HasSiblings)
        {
            WriteVersion(writer, Versions[0]);
            return;
        }

        writer.WriteStartArray("siblings");
        foreach (var version in Versions)
        {
            writer.WriteStartObject();
            WriteVersion(writer, version);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
    }

    private static KvVersion ReadVersion(JsonElement element, bool omitsValues)
    {
        string? Text(string name) => element.TryGetProperty(name, out var value) ? value.GetString() : null;

        var isDeleted = element.TryGetProperty("deleted", out var deleted) && deleted.GetBoolean();
        var value = element.ReadBytes("value");
        if (value is null && !isDeleted && !omitsValues)
            throw new FormatException("\"value\" or \"value64\" is missing");
        return new KvVersion(isDeleted ? null : value ?? [], Text("version"), Text("contentType"), ExpiryOf(element))
        {
            IsValueOmitted = value is null && !isDeleted,
        };
    }

    /// <summary>When the value expires; null if the field is missing.</summary>
    /// <exception cref="FormatException">The field is not a time.</exception>
    public static DateTimeOffset? ExpiryOf(JsonElement element) =>
        !element.TryGetProperty("expiresAt", out var text) ? null
        : text.ValueKind == JsonValueKind.String && text.TryGetDateTimeOffset(out var end) ? end
        : throw new FormatException("\"expiresAt\" is not a time like 2026-01-31T12:00:00Z");

    private static void WriteVersion(Utf8JsonWriter writer, KvVersion version)
    {
        if (version.Value is null)
            writer.WriteBoolean("deleted", true);
        else if (!version.IsValueOmitted)
            writer.WriteBytes("value", version.Value);
        if (version.Version is not null)
            writer.WriteString("version", version.Version);
        if (version.ContentType is not null)
            writer.WriteString("contentType", version.ContentType);
        if (version.ExpiresAt is { } end)
            writer.WriteString("expiresAt", end.UtcDateTime);
    }
}
