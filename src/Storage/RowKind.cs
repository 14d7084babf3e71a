namespace AkkaKv.Storage;

/// <summary>Whether a row is a value or a tombstone. These values are stored on disk and must never change.</summary>
internal enum RowKind : byte
{
    Put = 1,
    Delete = 2,

    /// <summary>Only in a commit log: a put whose value is a <see cref="RowPatch"/>.</summary>
    Patch = 3,
}
