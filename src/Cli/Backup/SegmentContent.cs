using System.Buffers;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Collects the entries and states of a segment, in token order, and writes its files.</summary>
internal sealed class SegmentContent
{
    private readonly ArrayBufferWriter<byte> _entries = new();
    private readonly ArrayBufferWriter<byte> _index = new();
    private readonly ArrayBufferWriter<byte> _states = new();

    /// <summary>The uncompressed size of the entries and states.</summary>
    public int Bytes => _entries.WrittenCount + _states.WrittenCount;

    public void Add(BackupEntry entry)
    {
        _entries.Write(entry.Encoded.Span);
        new EntryDigest(entry.Token, entry.Digest).WriteTo(_index);
    }

    public void Add(IEnumerable<TokenState> states)
    {
        foreach (var state in states) state.WriteTo(_states);
    }

    /// <summary>Returns the segment with its durable files, and begins the content of the next one.</summary>
    public async Task<BackupSegment> StoreAsync(
        BackupRepository repository, string id, BackupSegment segment, CancellationToken cancellation)
    {
        return segment with
        {
            Data = await WriteAsync(_entries, SegmentFile.EncodeData),
            Index = await WriteAsync(_index, SegmentFile.EncodeIndex),
            States = await WriteAsync(_states, SegmentFile.EncodeStates),
        };

        async Task<StoredFile?> WriteAsync(ArrayBufferWriter<byte> content, Func<ReadOnlySpan<byte>, ReadOnlyMemory<byte>> encode)
        {
            if (content.WrittenCount == 0) return null;
            var file = await repository.WriteFileAsync(id, encode(content.WrittenSpan), cancellation);
            content.ResetWrittenCount();
            return file;
        }
    }
}
