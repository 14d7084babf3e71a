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
        ValueCodec.RejectTask(value);
        var json = new ArrayBufferWriter<byte>();
        ValueCodec.JsonOf(serializer).Serialize(json, value);
        return new MapField(name, json.WrittenMemory);
    }

    public static long Counter(string key, ClientReply read)
    {
        using var json = Parse(key, read, MergeableType.Counter);
        if (json is null) return 0;
        if (json.RootElement.TryGetInt64(out var value)) return value;
        throw new AkkaKvException(new UnfitValue(UnfitValueReason.Overflow), key)
        {
            Detail = "Concurrent additions have taken the counter beyond 64 bits. Read it with GetAsync<decimal>.",
        };
    }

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

    /// <summary>Returns null if the key has no value. Siblings of other types are ignored.</summary>
    private static JsonDocument? Parse(string key, ClientReply read, MergeableType type)
    {
        if (read is not Found found) return null;
        var value = found.Versions.Where(version => !version.IsDeleted && version.ContentType == type.ContentType())
            .MaxBy(version => version.WrittenAt);
        if (value is not null) return JsonDocument.Parse(value.Value);
        throw new AkkaKvException(new UnfitValue(UnfitValueReason.WrongType), key)
        {
            Detail = $"The value does not have the content type {type.ContentType()}. Read it with GetAsync, as the type that was stored.",
        };
    }

    private static T ValueOf<T>(AkkaKvSerializer serializer, string key, JsonProperty field)
    {
        try
        {
            return ValueCodec.JsonOf(serializer).Deserialize<T>(Encoding.UTF8.GetBytes(field.Value.GetRawText()));
        }
        catch (JsonException e)
        {
            var reason = $"The field '{field.Name}' cannot be read as {typeof(T)}: {e.Message} Read the fields as JsonElement.";
            throw new AkkaKvException(new BadRequest(reason), key, e);
        }
    }
}
