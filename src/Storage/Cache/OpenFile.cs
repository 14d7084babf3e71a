namespace AkkaKv.Storage;

/// <summary>An open table file. It is closed once it has been evicted and no read is using it.</summary>
internal sealed class OpenFile : CacheEntry
{
    private readonly TableCache _owner;

    public OpenFile(IReadableFile file, TableCache owner) : base(cost: 1, weight: 1)
    {
        File = file;
        _owner = owner;
        owner.FileOpened();
    }

    public IReadableFile File { get; }

    protected override void OnUnused()
    {
        File.Dispose();
        _owner.FileClosed();
    }
}
