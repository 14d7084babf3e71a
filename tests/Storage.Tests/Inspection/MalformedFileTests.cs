using System.Buffers.Binary;
using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

/// <summary>Files whose checksums are valid but whose content is not, as a faulty writer could produce them.</summary>
public sealed class MalformedFileTests
{
    private static readonly string TablePath = Path.Combine(Rows.Directory, FileNames.Of(FileKind.Table, 1));

    private readonly FaultInjectionFileSystem _files = new();

    public MalformedFileTests() => _files.CreateDirectory(Rows.Directory);

    [Fact]
    public void Filter_shorter_than_a_line_should_be_corruption()
    {
        var info = WriteTable();
        var footer = Footer();
        var file = _files.Peek(TablePath);
        BlockIO.Write(file.AsSpan((int)footer.Filter.Offset), [1, 2, 3], footer.Filter.Offset, BlockCompression.None);
        (footer with { Filter = footer.Filter with { Length = 3 } }).Write(file.AsSpan(^TableFooter.Bytes), file.Length - TableFooter.Bytes);
        _files.Overwrite(TablePath, file);

        var table = TestTables.Open(_files, info);

        Assert.Equal("the Bloom filter has an invalid length", table.Damage?.What);
        Assert.Equal("the Bloom filter has an invalid length", FirstFault());
        table.Release();
    }

    [Fact]
    public void Restart_point_inside_an_entry_should_fail_verification()
    {
        WriteTable();
        var onlyBlock = new BlockHandle(0, (int)Footer().Filter.Offset - BlockIO.TrailerBytes);

        Rewrite(onlyBlock, content => content[^8]++);

        Assert.Equal("the restart points do not match the entries", FirstFault());
    }

    [Fact]
    public void Index_whose_restart_point_is_not_its_entry_should_fail_verification()
    {
        WriteTable();

        Rewrite(Footer().Index, content => BinaryPrimitives.WriteInt32LittleEndian(content.AsSpan(^8), 1));

        Assert.Equal("the restart points do not match the entries", FirstFault());
    }

    [Fact]
    public void Manifest_with_a_reversed_key_range_should_be_corruption() =>
        Assert.Equal("the smallest key of table 1 is greater than its largest key", OpenWith((0, Info(1, "z", "a"))).What);

    [Fact]
    public void Manifest_with_overlapping_tables_in_a_sorted_level_should_be_corruption() =>
        Assert.Equal("the tables of level 2 overlap", OpenWith((2, Info(1, "a", "m")), (2, Info(2, "m", "z"))).What);

    private static TableInfo Info(ulong number, string smallest, string largest) => new()
    {
        Number = number,
        FileBytes = 1,
        SmallestSequence = 1,
        LargestSequence = 1,
        SmallestKey = Rows.Bytes(smallest),
        LargestKey = Rows.Bytes(largest),
    };

    private CorruptionException OpenWith(params (int Level, TableInfo Table)[] tables)
    {
        var state = new ManifestState();
        state.Apply(new VersionEdit { NextFileNumber = 10, LastSequence = 1, Added = tables });
        Manifest.Create(_files, Rows.Directory, 9, state).Dispose();
        return Assert.Throws<CorruptionException>(() => Rows.Open(_files, new StorageOptions()));
    }

    /// <summary>Writes a table with one uncompressed data block that has several restart points.</summary>
    private TableInfo WriteTable()
    {
        var options = new StorageOptions { Compression = BlockCompression.None, RestartInterval = 2 };
        using var writer = new TableWriter(_files, Rows.Directory, 1, smallestSequence: 1, options);
        for (var row = 0; row < 6; row++)
            writer.Add(Rows.Bytes($"key-{row}"), 1, RowKind.Put, "value"u8);
        return writer.Finish();
    }

    private TableFooter Footer() => TableFooter.Read(_files.OpenRead(TablePath), TablePath);

    private void Rewrite(BlockHandle block, Action<byte[]> change)
    {
        var file = _files.Peek(TablePath);
        var content = file.AsSpan((int)block.Offset, block.Length).ToArray();
        change(content);
        BlockIO.Write(file.AsSpan((int)block.Offset), content, block.Offset, BlockCompression.None);
        _files.Overwrite(TablePath, file);
    }

    private string FirstFault() => StoreVerifier.Verify(Rows.Directory, _files).Faults.First(fault => fault.File == TablePath).What;
}
