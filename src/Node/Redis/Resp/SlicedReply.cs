using System.Buffers;

namespace AkkaKv.Node;

/// <summary>Encodes one reply in several steps, with the same result as <see cref="RespWriter.Write"/>.</summary>
internal sealed class SlicedReply(RespValue reply, int protocol)
{
    /// <summary>The approximate size of a slice.</summary>
    public const int SliceBytes = 256 * 1024;

    private const int HeaderBytes = 16;

    /// <summary>The aggregates that have items left, each with the index of its next one.</summary>
    private readonly Stack<(RespValue Parent, int Index)> _open = new([(RespValue.Sequence(reply), 0)]);

    /// <summary>The rest of a string that is longer than a slice.</summary>
    private ReadOnlyMemory<byte> _rest;

    public bool IsComplete => _open.Count == 0 && _rest.IsEmpty;

    public void WriteSlice(IBufferWriter<byte> output)
    {
        var written = 0;
        while (written < SliceBytes && !IsComplete) written += _rest.IsEmpty ? WriteItem(output) : WriteRest(output);
    }

    private int WriteItem(IBufferWriter<byte> output)
    {
        var (parent, index) = _open.Pop();
        if (index + 1 < parent.Items.Length) _open.Push((parent, index + 1));
        var item = parent.Items[index];
        RespWriter.WriteItemPrefix(output, parent.Kind, index, protocol);
        if (item is { Kind: RespKind.Bulk, Bytes.Length: > SliceBytes })
        {
            RespWriter.WriteBulkHeader(output, item.Bytes.Length);
            _rest = item.Bytes;
            return HeaderBytes;
        }

        RespWriter.WriteStart(output, item, protocol);
        if (!item.Items.IsEmpty) _open.Push((item, 0));
        return HeaderBytes + item.Bytes.Length;
    }

    private int WriteRest(IBufferWriter<byte> output)
    {
        var count = Math.Min(_rest.Length, SliceBytes);
        output.Write(_rest.Span[..count]);
        _rest = _rest[count..];
        if (_rest.IsEmpty) output.Write(RespWriter.LineBreak);
        return count;
    }
}
