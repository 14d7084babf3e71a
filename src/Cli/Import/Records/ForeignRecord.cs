namespace AkkaKv.Cli;

/// <summary>
/// Recognizes records from other stores by their distinctive fields: <c>etcdctl get -w json</c>, <c>consul kv export</c>, Consul's HTTP API
/// and redis-dump. Otherwise, base64 from etcd and Consul would be imported as text.
/// </summary>
internal static class ForeignRecord
{
    private static readonly string[] EtcdFields = ["create_revision", "mod_revision", "version", "lease"];
    private static readonly string[] ConsulFields =
        ["flags", "lockindex", "createindex", "modifyindex", "session", "namespace", "partition"];
    private static readonly string[] RedisFields = ["db", "type", "size"];

    /// <summary>Converts another store's fields to AkkaKv's. Returns any other record unchanged.</summary>
    /// <exception cref="FormatException">The record has another store's fields, but their content is invalid.</exception>
    public static List<Field> Translate(List<Field> fields, ImportNotices? notices, ref string? remark, ref string? loss)
    {
        if (Has(fields, "create_revision") && Has(fields, "mod_revision"))
        {
            notices?.Add("Detected an etcd dump: keys and values are decoded from base64.");
            if (fields.Any(field => field.Name == "lease" && field.Text != "0"))
                loss = "etcd dumps omit the expiration times of leases, so the value never expires";
            return Decode("etcd", Without(fields, EtcdFields), isKeyEncoded: true);
        }

        if (HasNumber(fields, "flags") && Has(fields, "key"))
        {
            notices?.Add("Detected a Consul export: values are decoded from base64. For other data, use --ignore flags or --as-object.");
            if (fields.Any(field => Is(field, "flags") && field.Text != "0"))
                loss = "the value loses its Consul flags";
            return Decode("Consul", Without(fields, ConsulFields), isKeyEncoded: false);
        }

        if (HasNumber(fields, "db") && Has(fields, "type"))
        {
            notices?.Add("Detected redis-dump output: db, type and size are not stored. For other data, use --as-object.");
            if (fields.Exists(field => Is(field, "db") && field.Text != "0"))
            {
                notices?.Add("All Redis databases are merged, so their keys must be distinct. "
                    + "To import a single database, dump it with redis-dump -d NUMBER.");
            }

            if (fields.Any(field => field is { Name: "value", Type: FieldType.Json }))
                remark = $"the Redis {fields.First(field => Is(field, "type")).Text} is stored as JSON";
            return Without(fields, RedisFields);
        }

        return fields;
    }

    private static bool Is(Field field, string name) => string.Equals(field.Name, name, StringComparison.OrdinalIgnoreCase);

    private static bool Has(List<Field> fields, string name) => fields.Exists(field => Is(field, name));

    private static bool HasNumber(List<Field> fields, string name) =>
        fields.Exists(field => Is(field, name) && field.Type == FieldType.Number);

    private static List<Field> Without(List<Field> fields, string[] names) =>
        [.. fields.Where(field => !Array.Exists(names, name => Is(field, name)))];

    /// <summary>Decodes base64. Both stores omit an empty value or write it as null.</summary>
    private static List<Field> Decode(string store, List<Field> fields, bool isKeyEncoded)
    {
        var decoded = fields.Select(field =>
        {
            var name = field.Name.ToLowerInvariant();
            return name == "value" || (isKeyEncoded && name == "key")
                ? new Field(name, FieldType.Binary, FromBase64(store, field))
                : field with { Name = name };
        }).ToList();
        if (!Has(decoded, "value"))
            decoded.Add(new Field("value", FieldType.Binary, []));
        return decoded;
    }

    private static byte[] FromBase64(string store, Field field)
    {
        try
        {
            return Convert.FromBase64String(field.Text);
        }
        catch (FormatException exception)
        {
            throw new FormatException($"\"{field.Name}\" is not base64; if the file is not from {store}, use --as-object", exception);
        }
    }
}
