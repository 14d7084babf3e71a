using System.Buffers;
using System.Diagnostics;
using System.Text;

namespace AkkaKv.Storage;

/// <summary>
/// Writes an SSTable: data blocks, then the filter, index, properties and footer. A table contains each key at most once, so a lookup needs
/// no sequence number. Sequence numbers are stored for merging and for range drops.
/// </summary>
internal sealed class TableWriter : IDisposable
{
    /// <summary>A false positive costs a block read and prevents a confirmation, so large rows get a more exact filter.</summary>
    private const int LargeRowBloomBits = 16;

    private const int LargeRowBytes = 2 << 10;

    private readonly TableOutput _output;
    private readonly StorageOptions _options;
    private readonly ulong _number;
    private readonly ulong _smallestSequence;
    private readonly BlockBuilder _block;
    private readonly BlockBuilder _index = new(restartInterval: 1);
    private readonly ArrayBufferWriter<byte> _separator = new();
    private CompressionBackoff _backoff;
    private byte[] _smallestKey = [];
    private PooledList<ulong> _hashes;
    private PooledList<ulong> _digests;
    private RowSummaryBuilder? _summary;
    private ulong _largestSequence;
    private ulong _deletes;

    /// <param name="files">The file system.</param>
    /// <param name="directory">The store's directory.</param>
    /// <param name="number">The number of the file to create.</param>
    /// <param name="smallestSequence">A lower bound for the sequence numbers of all rows to be added.</param>
    /// <param name="options">Block, filter and compression options.</param>
    public TableWriter(IFileSystem files, string directory, ulong number, ulong smallestSequence, StorageOptions options)
    {
        var file = files.Create(Path.Combine(directory, FileNames.Of(FileKind.Table, number)));
        _output = new TableOutput(file, options.BypassesPageCache);
        _number = number;
        _smallestSequence = smallestSequence;
        _options = options;
        _block = new BlockBuilder(options.RestartInterval);
    }

    /// <summary>A minimum for the largest sequence number, which orders the tables of level 0.</summary>
    public ulong LargestSequenceFloor
    {
        init => _largestSequence = value;
    }

    /// <summary>The rows have passed the compaction filter, which removed the values that expired by this time.</summary>
    public long? FilteredBefore { get; init; }

    /// <summary>The key that was added last; empty before the first.</summary>
    public ReadOnlySpan<byte> LastKey => _block.LastKey;

    /// <summary>Bytes of the blocks so far.</summary>
    public long Bytes => Offset;

    private long Offset => _output.Length;

    public void Add(ReadOnlySpan<byte> key, ulong sequence, RowKind kind, ReadOnlySpan<byte> value)
    {
        Debug.Assert(key.SequenceCompareTo(LastKey) > 0);
        if (_hashes.Count == 0)
            _smallestKey = key.ToArray();
        else if (_block.Count == 0)
            _separator.Write(key[..(LastKey.CommonPrefixLength(key) + 1)]);

        Span<byte> tag = stackalloc byte[Varint.MaxBytes];
        _block.Add(key, tag[..TableRow.WriteTag(tag, sequence - _smallestSequence, kind)], value);
        var hash = BloomFilter.Hash(key);
        _hashes.Add(hash);
        if (value.Length >= DigestSet.MinimumValueBytes && _options.RowDigester?.Invoke(key, value) is { } digest and not 0)
            _digests.Add(digest);
        if (_options.SummarizesRows)
            (_summary ??= new RowSummaryBuilder(_options.RowClassifier, FilteredBefore)).Add(key, hash, kind, value);
        _largestSequence = Math.Max(_largestSequence, sequence);
        if (kind == RowKind.Delete)
            _deletes++;

        if (_block.Bytes >= _options.BlockBytes)
            FinishDataBlock();
    }

    /// <summary>Completes and syncs the file. Its name is durable after a directory sync.</summary>
    public TableInfo Finish()
    {
        Debug.Assert(_hashes.Count > 0);
        var largestKey = LastKey.ToArray();
        if (_block.Count > 0)
            FinishDataBlock();

        _output.BeginMetadata();
        var footer = new TableFooter
        {
            Filter = _options.BloomBitsPerKey == 0
                ? default
                : WriteBlock(BloomFilter.Build(_hashes.Items, BloomBitsPerKey()), BlockCompression.None),
            Index = WriteBlock(_index.Finish(), _options.Compression),
            Properties = WriteBlock(Properties(), BlockCompression.None),
        };
        footer.Write(_output.Reserve(TableFooter.Bytes), Offset);
        _output.Advance(TableFooter.Bytes);
        _output.Finish();

        return new TableInfo
        {
            Number = _number,
            FileBytes = _output.Length,
            SmallestSequence = _smallestSequence,
            LargestSequence = _largestSequence,
            SmallestKey = _smallestKey,
            LargestKey = largestKey,
        };
    }

    public void Dispose()
    {
        _hashes.Return();
        _digests.Return();
        _output.Dispose();
    }

    private int BloomBitsPerKey()
    {
        var hasLargeRows = _digests.Count > 0 && Offset / _hashes.Count >= LargeRowBytes;
        return Math.Max(_options.BloomBitsPerKey, hasLargeRows ? LargeRowBloomBits : 0);
    }

    private void FinishDataBlock()
    {
        var content = _block.Finish();
        var handle = WriteBlock(content, _backoff.ShouldTry ? _options.Compression : BlockCompression.None);
        _backoff.Record(isCompressed: handle.Length < content.Length);
        TableIndex.Add(_index, _separator.WrittenSpan, handle);
        _block.Clear();
        _separator.ResetWrittenCount();
    }

    private BlockHandle WriteBlock(ReadOnlySpan<byte> content, BlockCompression compression)
    {
        var target = _output.Reserve(content.Length + BlockIO.TrailerBytes);
        var handle = new BlockHandle(Offset, BlockIO.Write(target, content, Offset, compression, _options.ZstdLevel));
        _output.Advance(handle.TotalBytes);
        return handle;
    }

    private ReadOnlySpan<byte> Properties()
    {
        var block = new BlockBuilder(restartInterval: 1);
        Add("deletes", _deletes);
        if (_digests.Count > 0)
            DigestSet.AddTo(block, _digests.Items);
        Add("largest-sequence", _largestSequence);
        Add("rows", (ulong)_hashes.Count);
        Add("smallest-sequence", _smallestSequence);
        if (_summary is not null)
            block.Add("summary"u8, _summary.Build().Encode());
        return block.Finish();

        void Add(string name, ulong number)
        {
            Span<byte> payload = stackalloc byte[Varint.MaxBytes];
            block.Add(Encoding.ASCII.GetBytes(name), payload[..Varint.Write(payload, number)]);
        }
    }
}
