using System.Text;

namespace AkkaKv.Cli;

/// <summary>
/// Converts named fields from any source to records, following the rules in <c>docs/reference/import-formats.md</c>. A record has a key, a
/// value, and optionally a content type and an expiration time. Other fields are an error, unless <see cref="TakesObjects"/> is set and
/// there is no value field. The fields are then a document, which is stored whole as one JSON object.
/// </summary>
internal sealed class RecordFields
{
    private const string JsonType = "application/json";

    private static readonly string[] Known = ["key", "key64", "value", "value64", "contentType", "expiresAt", "ttl"];

    /// <summary>Fields that nodes and commands emit with a value. Only deletion markers are meaningful in another cluster.</summary>
    private static readonly string[] Metadata = ["deleted", "version", "etag", "context", "sloppy", "servedRemotely", "status"];

    private const string Ignored = "ignored";
    private const string KeyPart = "key part";
    private const string ChosenExpiry = "expiry field";
    private const int RolesLimit = 1000;

    private readonly TimeProvider _time;

    /// <summary>Caches each name's role. Most sources repeat the same few names in every record.</summary>
    private readonly Dictionary<string, string?> _roles = new(StringComparer.Ordinal);

    public RecordFields(TimeProvider time) => _time = time;

    public ImportOptions Options { get; init; } = new();

    public ImportNotices? Notices { get; init; }

    /// <summary>The field that the user has chosen for the key, or the first field of the key template.</summary>
    public string? KeyName => Options.KeyName ?? Options.KeyTemplate?.FieldNames[0];

    /// <summary>True if a record without a value field stores its other fields as a JSON object.</summary>
    public bool TakesObjects { get; init; }

    /// <summary>
    /// True to match names loosely, so that <c>Expires At</c> and <c>expires_at</c> both mean <c>expiresAt</c>. Spreadsheets and databases
    /// have their own naming conventions.
    /// </summary>
    public bool MatchesNamesLoosely { get; init; }

    /// <summary>True if the names include the key field, or a field of the key template.</summary>
    public bool HasKey(IEnumerable<string> names) => names.Select(RoleOf).Any(role => role is "key" or "key64" or KeyPart);

    public bool HasValue(IEnumerable<string> names) => names.Select(RoleOf).Any(role => role is "value" or "value64");

    public bool IsIgnored(string name) => RoleOf(name) == Ignored;

    /// <summary>Checks the columns of a table before its first row is read.</summary>
    /// <exception cref="FormatException">A column is unknown or duplicated, or the key or value column is missing.</exception>
    public void Check(IReadOnlyList<string> names)
    {
        var roles = names.Select(RoleOf).ToList();
        var used = names.Where(name => !IsIgnored(name)).CountBy(IdentityOf);
        if (used.FirstOrDefault(column => column.Value > 1) is { Key: { } duplicate })
            throw new FormatException($"\"{duplicate}\" appears more than once");
        if (TemplateFields.FirstOrDefault(part => !names.Any(name => IsSame(name, part))) is { } missing)
            throw MissingKeyPart(missing);
        if (!HasKey(names))
            throw new FormatException(MissingKey);
        if (Options.ExpiryField is { } expiry && !names.Any(name => IsSame(name, expiry)))
            throw new FormatException($"\"{expiry}\" of --expiry-field is missing");
        if (HasValue(names) || !TakesObjects)
            RejectOthers(names.Zip(roles).Where(column => column.Second is null).Select(column => column.First));
        if (!TakesObjects && !HasValue(names))
            throw new FormatException("\"value\" or \"value64\" is missing");
        foreach (var ignored in Options.IgnoredFields.Where(ignored => !names.Any(name => IsSame(name, ignored))))
            Notices?.Add($"Warning: --ignore {ignored} does not match any column.");
    }

    /// <exception cref="FormatException">The fields are not a record.</exception>
    public ImportRecord ToRecord(IReadOnlyList<Field> fields)
    {
        string? remark = null;
        var key = ReadKey(fields);
        var version = ReadVersion(fields, ref remark);
        return version.Value is null
            ? throw new FormatException("the record contains only a deletion marker")
            : new ImportRecord(new KvRow(key, [version]), remark);
    }

    /// <exception cref="FormatException">The key is missing or invalid.</exception>
    public byte[] ReadKey(IReadOnlyList<Field> fields)
    {
        if (Options.KeyTemplate is { } template)
            return CheckKey(template.Format(name => ReadKeyPart(fields, name)));
        var key = ReadBytes(fields, "key") ?? throw new FormatException($"{MissingKey}; {MissingKeyAdvice(fields)}");
        return CheckKey(ScalarOf(key));
    }

    /// <exception cref="FormatException">The key is empty or too long.</exception>
    public static byte[] CheckKey(byte[] key) => key.Length is > 0 and <= KeyArgument.LimitBytes
        ? key
        : throw new FormatException($"the key has {key.Length:N0} bytes; the allowed range is 1 to {KeyArgument.LimitBytes:N0}");

    /// <exception cref="FormatException">A field is missing, unknown or invalid.</exception>
    public KvVersion ReadVersion(IReadOnlyList<Field> fields, ref string? remark)
    {
        var value = ReadBytes(fields, "value");
        var isDeleted = Find(fields, "deleted") switch
        {
            null or { Type: FieldType.Json, Text: "false" } => false,
            { Type: FieldType.Json, Text: "true" } => true,
            _ => throw new FormatException("\"deleted\" is not true or false; store it with --as-object or omit it with --ignore deleted"),
        };
        if (value is null && !isDeleted && TakesObjects && IsDocument(fields))
            return ReadDocument(fields, ref remark);
        RejectUnknown(fields);
        RejectMisreadFields(fields);
        ReportMetadata(fields);
        if (isDeleted)
            return new KvVersion(null, null, null);
        if (value is not { } given)
            throw new FormatException("\"value\" or \"value64\" is missing");
        if (given.Type == FieldType.Null)
            throw new FormatException($"\"{given.Name}\" is null; remove the record, or use \"\" for an empty value");

        var contentType = Find(fields, "contentType") is { IsEmpty: false } type ? TextOf(type) : null;
        var isStructure = given is { Type: FieldType.Json, Bytes: [(byte)'{' or (byte)'[', ..] };
        var (expiresAt, isRelative) = Options.ExpiryField is null ? ReadExpiry(fields, ref remark) : ReadChosenExpiry(fields, ref remark);
        contentType ??= isStructure ? JsonType : null;
        return new KvVersion(given.Bytes, null, contentType, expiresAt) { IsExpiryRelative = isRelative };
    }

    /// <summary>A lone key is more likely a mistake than a document.</summary>
    private bool IsDocument(IReadOnlyList<Field> fields) =>
        Options.AsObject || fields.Any(field => RoleOf(field.Name) is not ("key" or "key64" or Ignored));

    private KvVersion ReadDocument(IReadOnlyList<Field> fields, ref string? remark)
    {
        if (Options.ExpiryField is null && (Find(fields, "expiresAt") ?? Find(fields, "ttl")) is { Name: var name })
            Notices?.Add($"\"{name}\" is stored in the value. To let it set the expiration time too, use --expiry-field.");
        var document = Field.OfObject("value", fields.Where(IsStoredInDocument));
        var (expiresAt, isRelative) = ReadChosenExpiry(fields, ref remark);
        return new KvVersion(document.Bytes, null, JsonType, expiresAt) { IsExpiryRelative = isRelative };
    }

    /// <summary>The fields that the user has chosen for the key are stored too, because the document's readers expect them.</summary>
    private bool IsStoredInDocument(Field field) => RoleOf(field.Name) switch
    {
        "key" or "key64" when KeyName is null => false,
        _ => !Options.IgnoredFields.Any(ignored => IsSame(field.Name, ignored)),
    };

    private byte[] ReadKeyPart(IReadOnlyList<Field> fields, string name)
    {
        foreach (var field in fields)
        {
            if (RoleOf(field.Name) == KeyPart && IsSame(field.Name, name))
                return ScalarOf(field);
        }

        throw MissingKeyPart(name);
    }

    private static byte[] ScalarOf(Field field) => field.Type is FieldType.Json or FieldType.Null
        ? throw new FormatException($"\"{field.Name}\" is not text or a number")
        : field.Bytes;

    private static FormatException MissingKeyPart(string name) => new($"\"{name}\" of --key-template is missing");

    /// <summary>Two columns with the same identity would be ambiguous.</summary>
    private string IdentityOf(string name) => TemplateFields.FirstOrDefault(part => IsSame(name, part)) ?? RoleOf(name) ?? name;

    /// <summary>Returns the expiration time. <c>expiresAt</c> takes precedence over <c>ttl</c>, which is relative to now.</summary>
    private (DateTimeOffset? Time, bool IsRelative) ReadExpiry(IReadOnlyList<Field> fields, ref string? remark) =>
        Find(fields, "expiresAt") is { IsEmpty: false } end ? (ExpiryTime.At(end, _time.GetUtcNow(), ref remark), false)
        : Find(fields, "ttl") is { IsEmpty: false } rest ? ExpiryTime.After(rest, _time.GetUtcNow(), Notices)
        : (null, false);

    /// <summary>Returns the expiration time from the field that the user has chosen, if any.</summary>
    private (DateTimeOffset? Time, bool IsRelative) ReadChosenExpiry(IReadOnlyList<Field> fields, ref string? remark)
    {
        if (Options.ExpiryField is not { } name)
            return (null, false);
        if (fields.Where(field => IsSame(field.Name, name)).ToList() is not [{ IsEmpty: false } chosen])
        {
            Notices?.Add($"Records without \"{name}\" do not expire.");
            return (null, false);
        }

        return name.EndsWith("ttl", StringComparison.OrdinalIgnoreCase)
            ? ExpiryTime.After(chosen, _time.GetUtcNow(), Notices)
            : (ExpiryTime.At(chosen, _time.GetUtcNow(), ref remark), false);
    }

    /// <summary>Returns the named field or its decoded base64 variant (suffix <c>64</c>), or null if neither exists.</summary>
    private Field? ReadBytes(IReadOnlyList<Field> fields, string name)
    {
        var (text, base64) = (Find(fields, name), Find(fields, name + "64"));
        if (base64 is not { } encoded || (encoded.IsEmpty && text is not null))
            return text;
        if (text is { IsEmpty: false })
            throw new FormatException($"both \"{name}\" and \"{name}64\" are given");
        try
        {
            return new Field(encoded.Name, FieldType.Binary, Convert.FromBase64String(TextOf(encoded)));
        }
        catch (FormatException exception)
        {
            throw new FormatException($"\"{encoded.Name}\" is not base64", exception);
        }
    }

    private Field? Find(IReadOnlyList<Field> fields, string role)
    {
        foreach (var field in fields)
        {
            if (RoleOf(field.Name) == role)
                return field;
        }

        return null;
    }

    /// <summary>Returns the field's canonical name, or null if it is application data.</summary>
    private string? RoleOf(string name)
    {
        if (!_roles.TryGetValue(name, out var role))
        {
            role = ResolveRole(name);
            if (_roles.Count < RolesLimit)
                _roles[name] = role;
        }

        return role;
    }

    private string? ResolveRole(string name)
    {
        if (TemplateFields.Any(part => IsSame(name, part)))
            return KeyPart;
        if (IsSame(name, KeyName))
            return "key";
        if (IsSame(name, Options.ExpiryField))
            return ChosenExpiry;
        if (Options.IgnoredFields.Any(ignored => IsSame(name, ignored)))
            return Ignored;

        // Only JSON exports contain metadata. In a table, a column named "status" or "version" is data.
        var role = (TakesObjects || MatchesNamesLoosely ? Known : Known.Concat(Metadata)).FirstOrDefault(known => IsSame(name, known));
        var isData = role is "key" or "key64" ? KeyName is not null : Options.AsObject;
        return isData ? null : role;
    }

    private bool IsSame(string name, string? known) =>
        known is not null && (name == known || (MatchesNamesLoosely && Plain(name) == Plain(known)));

    /// <summary>Lowercases a name and removes spaces, hyphens and underscores: <c>Expires At</c> becomes <c>expiresat</c>.</summary>
    public static string Plain(string name) =>
        string.Concat(name.Where(each => each is not ('_' or '-') && !char.IsWhiteSpace(each)).Select(char.ToLowerInvariant));

    /// <exception cref="FormatException">A field is neither part of a record nor metadata.</exception>
    public void RejectUnknown(IReadOnlyList<Field> fields) =>
        RejectOthers(fields.Select(field => field.Name).Where(name => RoleOf(name) is null));

    private static void RejectOthers(IEnumerable<string> names)
    {
        if (names.FirstOrDefault() is not { } unknown)
            return;
        var shown = KvJson.Display(Encoding.UTF8.GetBytes(unknown));
        var suggestion = Typo.Nearest(Plain(unknown), Known) is { } meant ? $" (did you mean \"{meant}\"?)" : "";
        throw new FormatException($"unknown field {shown}{suggestion}; store all fields with --as-object or omit it with --ignore {shown}");
    }

    /// <summary>Rejects application data that has the name of a record's field, and so would not be stored.</summary>
    private void RejectMisreadFields(IReadOnlyList<Field> fields)
    {
        var hasOwnNames = KeyName is not null && !TemplateFields.Append(KeyName).Any(name => IsSame(name, "key"));
        foreach (var field in fields)
        {
            var role = RoleOf(field.Name);
            if (role is "ttl" or "expiresAt" && (hasOwnNames || Options.ExpiryField is not null))
                throw Misread(field, "may be data; let it set the expiration time with --expiry-field,");
            if (!IsValidMetadata(role, field))
                throw Misread(field, "is not AkkaKv metadata;");
        }
    }

    private static FormatException Misread(Field field, string problem)
    {
        var shown = KvJson.Display(Encoding.UTF8.GetBytes(field.Name));
        return new FormatException($"{shown} {problem} store all fields with --as-object, or omit it with --ignore {shown}");
    }

    /// <summary>False if the field has the name of metadata, but a value that no node writes.</summary>
    private static bool IsValidMetadata(string? role, Field field) => role switch
    {
        "version" => field is { Type: FieldType.Text, Text: var text } && (text is ['[', .., ']'] || text.All(char.IsAsciiDigit)),
        "etag" or "context" => field.Type == FieldType.Text,
        "sloppy" or "servedRemotely" => field is { Type: FieldType.Json, Text: "true" or "false" },
        "status" => field is { Type: FieldType.Number, Text: "200" or "300" },
        _ => true,
    };

    private void ReportMetadata(IReadOnlyList<Field> fields)
    {
        foreach (var field in fields.Where(field => RoleOf(field.Name) is { } role and not "deleted" && Metadata.Contains(role)))
            Notices?.Add($"\"{field.Name}\" is treated as AkkaKv metadata and is not stored. If it is application data, use --as-object.");
    }

    private IReadOnlyList<string> TemplateFields => Options.KeyTemplate?.FieldNames ?? [];

    private string MissingKey => KeyName is null ? "\"key\" or \"key64\" is missing" : $"\"{KeyName}\" is missing";

    private string MissingKeyAdvice(IReadOnlyList<Field> fields) =>
        fields.Any(field => field is { Name: "Item" or "Items", Type: FieldType.Json })
            ? "for DynamoDB items, use --from dynamodb" + (KeyName is null ? " --key NAME" : "")
        : Options is { Dialect: null, KeyName: null } ? "select the key field with --key NAME, or use --from map if each name is a key"
        : "select the key field with --key NAME, or several with --key-template";

    private static string TextOf(Field field) =>
        field.Type == FieldType.Text ? field.Text : throw new FormatException($"\"{field.Name}\" is not text");
}
