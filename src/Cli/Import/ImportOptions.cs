using System.Text;

namespace AkkaKv.Cli;

/// <summary>JSON dialects that cannot be distinguished safely from ordinary records, so the user selects them with <c>--from</c>.</summary>
internal enum JsonDialect
{
    /// <summary>An object whose property names are the keys.</summary>
    Map,

    /// <summary>Items with typed attributes, from a scan or an export to S3.</summary>
    DynamoDb,

    /// <summary>The output of Redis's JSON encoder, whose strings can contain arbitrary bytes.</summary>
    Redis,
}

/// <summary>Specifies how to read a source. The format and encoding are detected if they are null.</summary>
internal sealed record ImportOptions
{
    public RecordFormat? Format { get; init; }

    public Encoding? Encoding { get; init; }

    public JsonDialect? Dialect { get; init; }

    public bool HasBackslashEscapes { get; init; }

    /// <summary>The column names of a table that has no header; null if the file names them.</summary>
    public IReadOnlyList<string>? Columns { get; init; }

    /// <summary>True if the user has confirmed that a table's first row is its header.</summary>
    public bool HasHeader { get; init; }

    /// <summary>True to import an export that lacks its last record, or a dump that lacks its last page.</summary>
    public bool AllowsTruncated { get; init; }

    /// <summary>The name of the key field; null for <c>key</c> or <c>key64</c>.</summary>
    public string? KeyName { get; init; }

    /// <summary>Builds the key from several fields, instead of <see cref="KeyName"/>.</summary>
    public KeyTemplate? KeyTemplate { get; init; }

    /// <summary>True if the fields are data, even if one is named <c>value</c>.</summary>
    public bool AsObject { get; init; }

    /// <summary>The field of application data that sets the expiration time; null for none.</summary>
    public string? ExpiryField { get; init; }

    public IReadOnlyList<string> IgnoredFields { get; init; } = [];

    /// <summary>True if the fields of a file are application data to combine into a JSON object.</summary>
    public bool BuildsObjects => KeyName is not null || KeyTemplate is not null || AsObject;
}
