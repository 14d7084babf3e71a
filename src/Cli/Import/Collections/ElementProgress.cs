using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Counts the elements of an import's collections. Thread-safe.</summary>
internal sealed class ElementProgress
{
    private long _read;
    private long _indexed;
    private long _stored;

    public bool IsEmpty => Interlocked.Read(ref _read) == 0;

    public void CountRead(CollectionPart part) => Interlocked.Add(ref _read, part.Elements.Count);

    public void CountWritten(CollectionPart part) => Interlocked.Add(ref part.IsPreload ? ref _indexed : ref _stored, part.Elements.Count);

    public override string ToString()
    {
        var indexed = Interlocked.Read(ref _indexed);
        var preloads = indexed == 0 ? "" : $"{indexed:N0} indexed, ";
        return $"{Interlocked.Read(ref _read):N0} elements read, {preloads}{Interlocked.Read(ref _stored):N0} stored";
    }
}
