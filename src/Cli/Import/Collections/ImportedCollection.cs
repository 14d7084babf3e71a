using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>The consecutive parts of one Redis collection in a source, which succeed or fail as one record.</summary>
/// <remarks>Only the reader adds parts. Any thread may record or check for a failure.</remarks>
/// <param name="key">The collection's key.</param>
/// <param name="start">The position before its first part.</param>
internal sealed class ImportedCollection(byte[] key, ImportPosition start)
{
    private long _elements;
    private bool _hasFailed;

    /// <summary>An import resumes here until the last part is stored, so that a single run checks all parts.</summary>
    public ImportPosition Start => start;

    public bool HasFailed => Volatile.Read(ref _hasFailed);

    /// <summary>The failure if the source lacks a part.</summary>
    public string MissingParts =>
        $"the Redis collection {KvJson.Display(key, KeyLimits.MaximumBytes)} is incomplete: the input has no part at offset {_elements}, "
        + "so it is truncated or out of order. The key may now hold only some of its elements. Import a complete export of it.";

    /// <summary>Null if the row is not a part.</summary>
    /// <exception cref="FormatException">The part is invalid.</exception>
    public static CollectionPart? PartOf(KvRow row) => row.Versions switch
    {
        [{ IsPart: true, Value: { } value }] => CollectionPart.Decode(value),
        [_, _, ..] when row.Versions.Any(version => version.IsPart) => throw new FormatException("a collection cannot have siblings"),
        _ => null,
    };

    /// <summary>Returns false if the part does not begin where the previous one ended.</summary>
    public bool TryAdd(CollectionPart part)
    {
        if (part.Offset != _elements) return false;
        _elements += part.Elements.Count;
        return true;
    }

    /// <summary>Returns false if the collection has already failed.</summary>
    public bool TryFail() => !Interlocked.Exchange(ref _hasFailed, true);
}
