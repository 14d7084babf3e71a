namespace AkkaKv.Node;

/// <summary>A branch's entry for one child: its link, and the changes that the child has not received.</summary>
internal readonly record struct TreeChild(TreePage Parent, int Index)
{
    /// <summary>Its count of entries includes the buffer, and may be zero. Its size and checksum are those of the stored pages.</summary>
    public PageLink Link => Parent.Link(Index);

    public bool IsLeaf => Parent.Height == 1;

    public int BufferBytes => Parent[Index].Value.Length - PageLink.EncodedBytes;

    /// <summary>The buffered changes (<see cref="ChangeBuffer"/>); null for none.</summary>
    public TreePage? Buffer => Parent[Index].Value[..^PageLink.EncodedBytes] is { IsEmpty: false } bytes ? new TreePage(bytes) : null;

    /// <summary>The child's current content, given its stored page.</summary>
    public TreePage WithChanges(TreePage stored) =>
        Buffer is { } buffer ? ChangeBuffer.Apply(stored, buffer.Entries(0, buffer.Count)) : stored;

    /// <summary>The effect of the buffer on the number of entries below a key.</summary>
    public int DeltaBelow(ReadOnlySpan<byte> key)
    {
        if (Buffer is not { } buffer) return 0;
        var delta = 0;
        for (var index = buffer.Find(key) - 1; index >= 0; index--) delta += ChangeBuffer.DeltaOf(buffer[index]);
        return delta;
    }
}
