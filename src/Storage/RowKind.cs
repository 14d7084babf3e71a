namespace AkkaKv.Storage;

/// <summary>Whether a row is a value or a tombstone. These values are stored on disk and must never change.</summary>
internal enum RowKind : byte
{
    Put = 1,
    Delete = 2,
}
