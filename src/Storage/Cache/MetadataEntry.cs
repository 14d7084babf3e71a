namespace AkkaKv.Storage;

/// <summary>An index, filter or digest set in unmanaged memory. Its members may be used only while a reference is held.</summary>
internal abstract unsafe class MetadataEntry : CacheEntry
{
    private readonly TableCache _owner;
    private readonly byte* _memory;

    protected MetadataEntry(int bytes, int weight, TableCache owner) : base(bytes, weight)
    {
        _memory = NativeBytes.Allocate(bytes);
        _owner = owner;
        owner.MetadataLoaded(bytes);
    }

    protected Span<byte> Bytes => new(_memory, (int)Cost);

    protected sealed override void OnUnused()
    {
        NativeBytes.Free(_memory, Cost);
        _owner.MetadataFreed(Cost);
    }
}
