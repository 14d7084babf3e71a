using System.Buffers;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Pooled memory for one export. Allocating it would put hundreds of megabytes per second on the large object heap, and the resulting full
/// collections would pause client requests. Thread-safe.
/// </summary>
internal sealed class ExportBuffers : IDisposable
{
    private readonly List<byte[]> _rented = [];

    /// <summary>Returns memory that is valid until this instance is disposed.</summary>
    public Memory<byte> Take(int bytes)
    {
        var array = ArrayPool<byte>.Shared.Rent(bytes);
        lock (_rented) _rented.Add(array);
        return array.AsMemory(0, bytes);
    }

    /// <summary>Copies the rows of a frame, whose memory is reused for the next one.</summary>
    public List<ReplicaRow> Copy(ReplicaRows frame)
    {
        var rest = Take(frame.Rows.Sum(row => row.RowKey.Length + row.Record.Length));
        var copies = new List<ReplicaRow>(frame.Rows.Length);
        foreach (var row in frame.Rows) copies.Add(new ReplicaRow(Move(row.RowKey), Move(row.Record)));
        return copies;

        ReadOnlyMemory<byte> Move(ReadOnlyMemory<byte> bytes)
        {
            var copy = rest[..bytes.Length];
            bytes.CopyTo(copy);
            rest = rest[bytes.Length..];
            return copy;
        }
    }

    public void Dispose()
    {
        foreach (var array in _rented) ArrayPool<byte>.Shared.Return(array);
        _rented.Clear();
    }
}
