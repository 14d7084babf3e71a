using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;

namespace AkkaKv.Protocol;

/// <summary>
/// Changes a counter, set or map whose concurrent changes the cluster merges. The response is <see cref="Updated"/> or a
/// <see cref="RequestFailure"/>. A get returns the value as JSON.
/// </summary>
/// <remarks>
/// An update of an ordinary key is as available as a put. On a strong key it is linearizable. Retries with the same write ID take effect
/// once. A removal with a <see cref="ClientRequest.Context"/> removes what its writer saw; one without removes what was acknowledged before
/// it began. An update cannot have a <see cref="WriteRequest.Condition"/>.
/// </remarks>
public abstract record MergeableUpdate : WriteRequest
{
    private protected MergeableUpdate()
    {
    }

    /// <summary>The key's time to live, from 1 ms to 36,500 days; null to keep its expiry. See <see cref="KeepsExpiry"/>.</summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>
    /// True if <see cref="TimeToLive"/> applies only if this update creates the key, and false if it starts again with each update. The
    /// default is true for a counter, as for <see cref="Add"/>, and false for a set or map.
    /// </summary>
    public bool KeepsExpiry { get; init; }

    /// <summary>Other updates of the key, which its coordinator applies after this one in the same write. Not serialized.</summary>
    internal ImmutableArray<MergeableUpdate> Followers { get; init; } = [];

    internal abstract MergeableType Type { get; }

    /// <summary>The members or fields to remove.</summary>
    internal virtual ImmutableArray<string> Removals => [];

    /// <summary>True if the update removes something and adds nothing. It does not create a missing key.</summary>
    internal virtual bool OnlyRemoves => false;

    /// <summary>About the size of the members, names and values in the request.</summary>
    internal abstract long Bytes { get; }
}

/// <summary>Adds to a 64-bit counter, or to any stored integer. Concurrent additions all count, and a missing key counts as 0.</summary>
public sealed record UpdateCounter : MergeableUpdate
{
    /// <summary>Creates a request for a binary key.</summary>
    [SetsRequiredMembers]
    public UpdateCounter(ReadOnlyMemory<byte> key, long add)
    {
        Key = key;
        Add = add;
        KeepsExpiry = true;
    }

    /// <summary>Creates a request for a key encoded as UTF-8.</summary>
    [SetsRequiredMembers]
    public UpdateCounter(string key, long add)
        : this(Utf8(key), add)
    {
    }

    /// <summary>The amount to add; may be negative.</summary>
    public long Add { get; init; }

    internal override MergeableType Type => MergeableType.Counter;

    internal override long Bytes => sizeof(long);
}

/// <summary>Changes a set of strings. An addition beats a removal that has not seen it.</summary>
public sealed record UpdateSet : MergeableUpdate
{
    /// <summary>Creates a request for a binary key.</summary>
    [SetsRequiredMembers]
    public UpdateSet(ReadOnlyMemory<byte> key) => Key = key;

    /// <summary>Creates a request for a key encoded as UTF-8.</summary>
    [SetsRequiredMembers]
    public UpdateSet(string key)
        : this(Utf8(key))
    {
    }

    /// <summary>The members to add, after the removals.</summary>
    public ImmutableArray<string> Add { get; init => field = UnicodeText.Checked(value, "member"); } = [];

    /// <summary>The members to remove. Those that the set lacks are ignored.</summary>
    public ImmutableArray<string> Remove { get; init => field = UnicodeText.Checked(value, "member"); } = [];

    internal override MergeableType Type => MergeableType.Set;

    internal override ImmutableArray<string> Removals => Remove;

    internal override bool OnlyRemoves => Add.IsEmpty && !Remove.IsEmpty;

    internal override long Bytes => UnicodeText.BytesOf(Add) + UnicodeText.BytesOf(Remove);
}

/// <summary>Changes a map of JSON values. A put beats a removal that has not seen it, and the later put of a field wins.</summary>
public sealed record UpdateMap : MergeableUpdate
{
    /// <summary>Creates a request for a binary key.</summary>
    [SetsRequiredMembers]
    public UpdateMap(ReadOnlyMemory<byte> key) => Key = key;

    /// <summary>Creates a request for a key encoded as UTF-8.</summary>
    [SetsRequiredMembers]
    public UpdateMap(string key)
        : this(Utf8(key))
    {
    }

    /// <summary>The fields to set, after the removals. If a name occurs twice, the last one counts.</summary>
    public ImmutableArray<MapField> Put { get; init => field = Checked(value); } = [];

    /// <summary>The names of the fields to remove. Those that the map lacks are ignored.</summary>
    public ImmutableArray<string> Remove { get; init => field = UnicodeText.Checked(value, "field name"); } = [];

    internal override MergeableType Type => MergeableType.Map;

    internal override ImmutableArray<string> Removals => Remove;

    internal override bool OnlyRemoves => Put.IsEmpty && !Remove.IsEmpty;

    internal override long Bytes => Put.Sum(put => UnicodeText.BytesOf([put.Name]) + put.Json.Length) + UnicodeText.BytesOf(Remove);

    private static ImmutableArray<MapField> Checked(ImmutableArray<MapField> fields)
    {
        if (fields.IsDefault) return [];
        foreach (var put in fields) ArgumentNullException.ThrowIfNull(put, nameof(fields));
        return fields;
    }
}

/// <summary>A field of a map.</summary>
/// <param name="Name">The field's name.</param>
/// <param name="Json">One JSON value in UTF-8, nested at most 63 levels deep.</param>
public sealed record MapField(string Name, ReadOnlyMemory<byte> Json)
{
    /// <summary>Creates a field from JSON text.</summary>
    public MapField(string name, string json)
        : this(name, UnicodeText.ToUtf8(json, "JSON value"))
    {
    }

    /// <summary>The field's name.</summary>
    public string Name { get; init => field = UnicodeText.Checked(value, "field name"); } = UnicodeText.Checked(Name, "field name");
}

/// <summary>W nodes have synced a <see cref="MergeableUpdate"/>.</summary>
/// <param name="Value">
/// The value after the update, as JSON. Unless the key is strong, it may lack updates that other nodes have coordinated. It is empty
/// for a retry whose key has been deleted since.
/// </param>
/// <param name="Context">The context of <paramref name="Value"/>.</param>
/// <param name="ETag">The <c>ETag</c> of <paramref name="Value"/>.</param>
/// <param name="Version">The version of <paramref name="Value"/>.</param>
public sealed record Updated(ReadOnlyMemory<byte> Value, ReadOnlyMemory<byte> Context, string ETag, string Version)
    : WriteDone(Context, ETag, Version)
{
    /// <summary>True if another attempt may have been applied too. Its writer must then not be reused (<see cref="WriterPool"/>).</summary>
    internal bool IsRetried { get; init; }

    /// <summary>The response if the key has no value after the update.</summary>
    internal static Updated WithoutValue(MergeableUpdate update, ReadOnlyMemory<byte> context) =>
        new(update.OnlyRemoves ? MergeableJson.Empty(update.Type) : [], context, "", "");
}

/// <summary>The content types of the values that <see cref="MergeableUpdate"/> changes.</summary>
/// <remarks>A put of valid JSON with one of these types replaces the key with that counter, set or map.</remarks>
internal static class MergeableContentTypes
{
    /// <summary>A JSON integer.</summary>
    public const string Counter = "application/vnd.akkakv.counter+json";

    /// <summary>A JSON array of strings, sorted by their UTF-8 bytes.</summary>
    public const string Set = "application/vnd.akkakv.set+json";

    /// <summary>A JSON object, sorted by the UTF-8 bytes of its names.</summary>
    public const string Map = "application/vnd.akkakv.map+json";
}
