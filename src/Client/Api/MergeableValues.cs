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

    /// <summary>Any plain integer is a counter, unless a concurrent value differs from it.</summary>
    public static long Counter(string key, ClientReply read)
    {
        if (read is not Found found) return 0;
        var values = found.Versions.Where(version => !version.IsDeleted).ToList();
        var counter = values.Find(version => version.ContentType == MergeableContentTypes.Counter);
        var numbers = (counter is null ? values : [counter]).Select(version => NumberText.Parse(version.Value.Span)).Distinct().ToList();
        if (numbers is [{ } number]) return number;
        if (counter is null || !MergeableJson.TryParseNumber(counter.Value.Span, out _)) throw Mismatch(key, found, MergeableType.Counter);
        throw new AkkaKvException(new UnfitValue(UnfitValueReason.Overflow), key)
        {
            Detail = "Concurrent additions have taken the counter beyond 64 bits. Read it with GetValueAsync<decimal>.",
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

    /// <summary>Encodes the new value of a strong counter, set or map, so that it remains one.</summary>
    /// <exception cref="AkkaKvException">The value does not have that type.</exception>
    public static byte[] Encode<T>(AkkaKvSerializer serializer, string key, MergeableType type, T value)
    {
        var (json, _) = ValueCodec.Encode(ValueCodec.JsonOf(serializer), value);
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

    /// <summary>Returns null if the key has no value. Siblings of other types are ignored.</summary>
    private static JsonDocument? Parse(string key, ClientReply read, MergeableType type)
    {
        if (read is not Found found) return null;
        var value = found.Versions.Where(version => !version.IsDeleted && version.ContentType == type.ContentType())
            .MaxBy(version => version.WrittenAt);
        return value is null ? throw Mismatch(key, found, type) : JsonDocument.Parse(value.Value);
    }

    private static AkkaKvException Mismatch(string key, Found found, MergeableType type) =>
        new(type.MismatchWith([.. found.Versions.Where(version => !version.IsDeleted).Select(version => version.ContentType)]), key);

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
