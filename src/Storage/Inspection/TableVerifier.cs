using System.Text;

namespace AkkaKv.Storage;

/// <summary>
/// Reads a whole table and checks that every block's checksum matches, the blocks are contiguous, keys ascend across all blocks, the index
/// separators and restart points are correct, the filter matches every key, and the properties and manifest entry agree with the rows.
/// Given the store's <see cref="RowDigester"/>, it also checks that every stored digest belongs to a row.
/// </summary>
internal sealed class TableVerifier
{
    private readonly IReadableFile _file;
    private readonly string _path;
    private readonly VerificationReport _report;
    private readonly Dictionary<string, ulong> _properties = [];
    private readonly RowDigester? _digester;

    /// <summary>The stored digests whose rows have not been seen yet.</summary>
    private readonly HashSet<ulong> _unmatchedDigests = [];
    private ReadOnlyMemory<byte> _filter;
    private ulong _smallestSequence;
    private ulong _largestSequence;
    private byte[]? _firstKey;
    private byte[] _lastKey = [];
    private long _rows;
    private ulong _deletes;

    private TableVerifier(IReadableFile file, string path, RowDigester? digester, VerificationReport report)
    {
        _digester = digester;
        _file = file;
        _path = path;
        _report = report;
    }

    /// <summary>Returns the table's row count. Adds errors to the report, and throws those that prevent further checks.</summary>
    public static long Verify(
        IReadableFile file, string path, TableInfo? info, RowDigester? digester, VerificationReport report, CancellationToken stop)
    {
        var verifier = new TableVerifier(file, path, digester, report);
        verifier.Run(info, stop);
        return verifier._rows;
    }

    private void Run(TableInfo? info, CancellationToken stop)
    {
        if (info is not null && info.FileBytes != _file.Length)
            AddError(0, $"the file has {_file.Length} bytes instead of {info.FileBytes}");

        var footer = TableFooter.Read(_file, _path);
        ReadProperties(footer.Properties);
        _smallestSequence = info?.SmallestSequence ?? _properties.GetValueOrDefault("smallest-sequence");
        if (footer.Filter.Length != 0)
            _filter = BloomFilter.In(BlockIO.Read(_file, _path, footer.Filter));

        var end = VerifyBlocks(footer.Index, stop);
        VerifyLayout(footer, end);
        VerifyProperties();
        if (_firstKey is null)
            AddError(0, "the table has no rows");
        if (info is not null)
            VerifyInfo(info);
    }

    private void ReadProperties(BlockHandle handle)
    {
        var block = BlockIO.Read(_file, _path, handle);
        // Opening the table also decodes the summary.
        TableProperties.Parse(block);
        ReadDigests(DigestSet.In(block), handle.Offset);
        var cursor = new BlockCursor();
        for (cursor.Load(block); cursor.IsValid; cursor.MoveNext())
        {
            var position = 0;
            try
            {
                _properties[Encoding.ASCII.GetString(cursor.Key)] = Varint.Read(cursor.Payload, ref position);
            }
            catch (InvalidDataException error)
            {
                throw cursor.Block.Malformed(error.Message);
            }
        }
    }

    private void ReadDigests(ReadOnlySpan<byte> digests, long offset)
    {
        var isSorted = true;
        for (var index = 0; index < DigestSet.CountOf(digests); index++)
        {
            isSorted &= index == 0 || DigestSet.At(digests, index - 1) <= DigestSet.At(digests, index);
            if (_digester is not null)
                _unmatchedDigests.Add(DigestSet.At(digests, index));
        }

        if (!isSorted)
            AddError(offset, "the digests are not sorted");
    }

    /// <summary>Verifies every block in the index and returns the end offset of the last one.</summary>
    private long VerifyBlocks(BlockHandle index, CancellationToken stop)
    {
        var end = 0L;
        var cursor = new BlockCursor();
        for (cursor.LoadVerified(BlockIO.Read(_file, _path, index), isIndex: true); cursor.IsValid; cursor.MoveNext())
        {
            stop.ThrowIfCancellationRequested();
            var block = ReadHandle(cursor);
            if (block.Offset != end)
                AddError(block.Offset, $"the previous block ends at {end}");
            end = block.Offset + block.TotalBytes;

            try
            {
                VerifyBlock(block, cursor.Key);
            }
            catch (CorruptionException damage)
            {
                _report.AddError(damage);
            }
        }

        return end;
    }

    private static BlockHandle ReadHandle(BlockCursor entry)
    {
        try
        {
            var position = 0;
            return new BlockHandle((long)Varint.Read(entry.Payload, ref position), (int)Varint.Read(entry.Payload, ref position));
        }
        catch (InvalidDataException error)
        {
            throw entry.Block.Malformed(error.Message);
        }
    }

    private void VerifyBlock(BlockHandle handle, ReadOnlySpan<byte> separator)
    {
        var rows = new BlockCursor();
        rows.LoadVerified(BlockIO.Read(_file, _path, handle), isIndex: false);
        if (!rows.IsValid)
            AddError(handle.Offset, "the block is empty");
        else if (rows.Key.SequenceCompareTo(separator) < 0)
            AddError(handle.Offset, "the block begins before its separator in the index");
        if (_rows > 0 && separator.SequenceCompareTo(_lastKey) <= 0)
            AddError(handle.Offset, "the block's separator in the index is not greater than the previous block's last key");

        for (; rows.IsValid; rows.MoveNext())
            VerifyRow(rows, handle.Offset);
    }

    private void VerifyRow(BlockCursor row, long block)
    {
        if (_firstKey is null)
            _firstKey = row.Key.ToArray();
        else if (row.Key.SequenceCompareTo(_lastKey) <= 0)
            AddError(block, $"row {_rows} of the table is not greater than the previous row");
        _lastKey = row.Key.ToArray();

        if (!_filter.IsEmpty && !BloomFilter.MayContain(_filter.Span, BloomFilter.Hash(row.Key)))
            AddError(block, $"the Bloom filter does not match row {_rows} of the table");

        try
        {
            var (sequence, kind) = TableRow.ReadTag(row.Payload, _smallestSequence, out var valueStart);
            if (_unmatchedDigests.Count > 0)
                _unmatchedDigests.Remove(_digester!(row.Key, row.Payload[valueStart..]));
            _largestSequence = Math.Max(_largestSequence, sequence);
            if (kind == RowKind.Delete)
                _deletes++;
        }
        catch (InvalidDataException error)
        {
            throw row.Block.Malformed(error.Message);
        }

        _rows++;
    }

    /// <summary>Checks that the data, filter, index, properties and footer cover the whole file.</summary>
    private void VerifyLayout(TableFooter footer, long end)
    {
        foreach (var (part, name) in new[] { (footer.Filter, "filter"), (footer.Index, "index"), (footer.Properties, "properties") })
        {
            if (part.Length == 0 && name == "filter")
                continue;
            if (part.Offset != end)
                AddError(part.Offset, $"the {name} block starts here, but the previous block ends at {end}");
            end = part.Offset + part.TotalBytes;
        }

        if (end + TableFooter.Bytes != _file.Length)
            AddError(end, "there are unexpected bytes before the footer");
    }

    private void VerifyProperties()
    {
        Expect("rows", (ulong)_rows);
        Expect("deletes", _deletes);
        Expect("largest-sequence", Math.Max(_largestSequence, _properties.GetValueOrDefault("largest-sequence")));
        Expect("smallest-sequence", _smallestSequence);
        if (_unmatchedDigests.Count > 0 && _properties.GetValueOrDefault("rows") == (ulong)_rows)
            AddError(0, $"{_unmatchedDigests.Count} of the stored digests match no row");

        void Expect(string name, ulong counted)
        {
            if (_properties.TryGetValue(name, out var stored) && stored != counted)
                AddError(0, $"the property {name} is {stored}, but the value computed from the rows is {counted}");
        }
    }

    private void VerifyInfo(TableInfo info)
    {
        if (_firstKey is not null && !(info.SmallestKey.Span.SequenceEqual(_firstKey) && info.LargestKey.Span.SequenceEqual(_lastKey)))
            AddError(0, "the table's key range does not match the manifest");

        var largest = _properties.GetValueOrDefault("largest-sequence", _largestSequence);
        if (info.LargestSequence != largest)
            AddError(0, $"the table's largest sequence is {largest}, but the manifest records {info.LargestSequence}");
    }

    private void AddError(long offset, string what) => _report.AddError(_path, offset, what);
}
