using System.Buffers;
using System.Text;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Converts between .NET values and the JSON of counters, sets and maps. Only a field's value needs JSON metadata.</summary>
internal static class MergeableValues
{
    public static MapField Field<T>(AkkaKvSerializer serializer, string name, T value)
    {
        ArgumentNullException.ThrowIfNull(name);
        ValueCodec.RejectNonValue(value);
        var json = new ArrayBufferWriter<byte>();
        ValueCodec.JsonOf(serializer).Serialize(json, value);
        return new MapField(name, json.WrittenMemory);
    }

    /// <summary>Any plain integer is a counter.</summary>
    public static long Counter(string key, ClientReply read)
    {
        if (read is not Found found) return 0;
        var value = OnlyValue(key, found, MergeableType.Counter);
        if (NumberText.Parse(value.Value.Span) is { } number) return number;
        if (value.ContentType != MergeableContentTypes.Counter || !MergeableJson.TryParseNumber(value.Value.Span, out _))
            throw Mismatch(key, value, MergeableType.Counter);
        return Sum(key, value.Value.Span);
    }

    /// <summary>Parses the JSON of a counter.</summary>
    public static long Sum(string key, ReadOnlySpan<byte> json) =>
        NumberText.Parse(json) ?? throw new AkkaKvException(new UnfitValue(UnfitValueReason.Overflow), key)
        {
            Detail = "Concurrent additions have taken the counter beyond 64 bits. Read it with GetValueAsync<decimal>.",
        };

    public static SortedSet<string> Set(string key, ClientReply read)
    {
        var members = new SortedSet<string>(StringComparer.Ordinal);
        using var json = Parse(key, read, MergeableType.Set);
        if (json is null) return members;
        foreach (var member in json.RootElement.EnumerateArray()) members.Add(member.GetString()!);
        return members;
    }

    public static SortedDictionary<string, T> Map<T>(AkkaKvSerializer serializer, string key, ClientReply read)
    {
        var fields = new SortedDictionary<string, T>(StringComparer.Ordinal);
        using var json = Parse(key, read, MergeableType.Map);
        if (json is null) return fields;
        foreach (var field in json.RootElement.EnumerateObject()) fields[field.Name] = ValueOf<T>(serializer, key, field);
        return fields;
    }

    /// <summary>Converts the new JSON of a strong counter, set or map, so that it remains one.</summary>
    /// <exception cref="AkkaKvException">The value does not have that type.</exception>
    public static byte[] Encode<T>(string key, MergeableType type, ReadOnlyMemory<byte> json)
    {
        if (MergeableJson.TryParse(type, json, default, default) is { } state) return MergeableJson.Render(state);
        var reason = $"The key holds a value of type {type.ContentType()}, but the JSON of the new {typeof(T)} is not valid for that type. "
            + "A counter is an integer, a set is an array of strings, and a map is an object. To change the type, use Put.";
        throw new AkkaKvException(new BadRequest(reason), key);
    }

    /// <summary>Keeps a read-modify-write from replacing a counter, set or map with a plain value.</summary>
    /// <exception cref="AkkaKvException">The key that was read holds one.</exception>
    public static void RejectReplacement(string key, ClientReply read)
    {
        if (read is not Found found) return;
        if (found.Versions.All(version => version.IsDeleted || MergeableTypes.Of(version.ContentType) is null)) return;
        const string reason = "The key holds a mergeable counter, set or map, which a read-modify-write would replace with a plain value. "
            + "Use IncrementAsync, UpdateSetAsync or UpdateMapAsync.";
        throw new AkkaKvException(new BadRequest(reason), key);
    }

    /// <summary>Returns null if the key has no value.</summary>
    private static JsonDocument? Parse(string key, ClientReply read, MergeableType type)
    {
        if (read is not Found found) return null;
        var value = OnlyValue(key, found, type);
        return value.ContentType == type.ContentType() ? JsonDocument.Parse(value.Value) : throw Mismatch(key, value, type);
    }

    /// <summary>The cluster merges values of one type, so any sibling has another.</summary>
    private static VersionedValue OnlyValue(string key, Found found, MergeableType type)
    {
        var values = SiblingOrder.Values(found);
        if (Array.TrueForAll(values, value => value.Value.Span.SequenceEqual(values[0].Value.Span)))
            return Array.Find(values, value => value.ContentType == type.ContentType()) ?? values[0];
        throw new DecodedSiblings<byte[]>(KeyText.ToBytes(key), found, AkkaKvSerializer.Default).Conflict(
            "which the cluster cannot merge. Read them with GetEntryAsync<string>, and put their merged JSON with the content type "
            + $"{type.ContentType()}, or delete the key.");
    }

    private static AkkaKvException Mismatch(string key, VersionedValue value, MergeableType type) =>
        new(type.MismatchWith([value.ContentType]), key);

    private static T ValueOf<T>(AkkaKvSerializer serializer, string key, JsonProperty field)
    {
        try
        {
            return ValueCodec.JsonOf(serializer).Deserialize<T>(Encoding.UTF8.GetBytes(field.Value.GetRawText()));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            var reason = $"The field '{field.Name}' cannot be read as {typeof(T)}: {e.Message} Read the fields as JsonElement.";
            throw new AkkaKvException(new BadRequest(reason), key, e);
        }
    }
}
