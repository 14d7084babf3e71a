namespace AkkaKv.Storage;

/// <summary>The size at which the active memtable is flushed (<see cref="StorageOptions.StaggerSeed"/>). Owned by the log thread.</summary>
internal sealed class MemtableLimit
{
    private readonly long _fullBytes;
    private readonly Random? _random;

    public MemtableLimit(StorageOptions options)
    {
        _fullBytes = options.MemtableLimitBytes;
        _random = options.StaggerSeed is { } seed ? new Random(seed) : null;
        ChooseNext();
    }

    public long Bytes { get; private set; }

    public void ChooseNext() => Bytes = _fullBytes - (_random?.NextInt64(_fullBytes / 4) ?? 0);
}
