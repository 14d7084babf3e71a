namespace AkkaKv.Storage;

/// <summary>The location of a block's content in its file. A trailer of <see cref="BlockIO.TrailerBytes"/> follows it.</summary>
/// <param name="Offset">First byte of the content.</param>
/// <param name="Length">The stored size of the content, after any compression.</param>
internal readonly record struct BlockHandle(long Offset, int Length)
{
    public int TotalBytes => Length + BlockIO.TrailerBytes;
}
