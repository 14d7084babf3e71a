namespace AkkaKv.Storage;

/// <summary>An error or observation at a location in a store file.</summary>
/// <param name="File">The path of the file.</param>
/// <param name="Offset">The byte offset, or 0 if the remark applies to the whole file.</param>
/// <param name="What">A phrase that describes what was found.</param>
public sealed record FileRemark(string File, long Offset, string What)
{
    /// <inheritdoc/>
    public override string ToString() => $"{File}, offset {Offset}: {What}";
}

/// <summary>The result of <see cref="StoreVerifier"/>.</summary>
public sealed class VerificationReport
{
    private readonly List<FileRemark> _faults = [];
    private readonly List<FileRemark> _notes = [];

    internal VerificationReport()
    {
    }

    /// <summary>True if nothing is corrupt, missing or inconsistent.</summary>
    public bool IsSound => _faults.Count == 0;

    /// <summary>The errors, in the order found.</summary>
    public IReadOnlyList<FileRemark> Faults => _faults;

    /// <summary>
    /// Conditions that are normal after a crash, such as torn log tails and obsolete files. Corruption of a log's last append is
    /// indistinguishable from a torn tail, so it is also reported here.
    /// </summary>
    public IReadOnlyList<FileRemark> Notes => _notes;

    /// <summary>Live tables that were read.</summary>
    public int Tables { get; internal set; }

    /// <summary>Commit logs that were read.</summary>
    public int Logs { get; internal set; }

    /// <summary>The rows in those tables and logs, including tombstones and overwritten rows.</summary>
    public long Rows { get; internal set; }

    /// <summary>Bytes that were read and checked.</summary>
    public long Bytes { get; internal set; }

    /// <summary>The store's last sequence number.</summary>
    public ulong LastSequence { get; internal set; }

    internal void AddError(string file, long offset, string what) => _faults.Add(new FileRemark(file, offset, what));

    internal void AddError(CorruptionException damage) => AddError(damage.File, damage.Offset, damage.What);

    internal void Note(string file, long offset, string what) => _notes.Add(new FileRemark(file, offset, what));
}
