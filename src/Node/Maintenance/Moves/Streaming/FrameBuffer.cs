using System.Buffers;
using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Collects copies of one frame's rows, in memory that the next frame reuses.</summary>
internal sealed class FrameBuffer
{
    private readonly ArrayBufferWriter<byte> _bytes = new();
    private readonly List<(int Key, int Record)> _lengths = [];

    public void Add(ReadOnlySpan<byte> rowKey, ReadOnlySpan<byte> record)
    {
        var target = _bytes.GetSpan(rowKey.Length + record.Length);
        rowKey.CopyTo(target);
        record.CopyTo(target[rowKey.Length..]);
        _bytes.Advance(rowKey.Length + record.Length);
        _lengths.Add((rowKey.Length, record.Length));
    }

    /// <summary>Returns the rows and begins the next frame. The rows are valid until the next call to <see cref="Add"/>.</summary>
    public ImmutableArray<ReplicaRow> Take()
    {
        var rows = ImmutableArray.CreateBuilder<ReplicaRow>(_lengths.Count);
        var rest = _bytes.WrittenMemory;
        foreach (var (key, record) in _lengths)
        {
            rows.Add(new ReplicaRow(rest[..key], rest.Slice(key, record)));
            rest = rest[(key + record)..];
        }

        _bytes.ResetWrittenCount();
        _lengths.Clear();
        return rows.MoveToImmutable();
    }
}
