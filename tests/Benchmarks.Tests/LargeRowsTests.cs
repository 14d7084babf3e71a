using System.IO.Compression;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Benchmarks.Tests;

public class LargeRowsTests
{
    private const int Row = 7;

    private readonly LargeRows _rows = new(capacity: 100, valueBytes: 100, spreadBytes: 0);

    [Fact]
    public void Keys_should_be_distinct_and_each_listed_prefix_should_match_ten()
    {
        var keys = Enumerable.Range(0, 20_000).Select(row => Encoding.ASCII.GetString(LargeRows.Key(row))).ToList();

        Assert.Equal(keys.Count, keys.Distinct().Count());
        Assert.Equal(LargeRows.Prefixes, keys.CountBy(key => key[..^1]).Count(prefix => prefix.Value == LargeRows.KeysPerPrefix));
    }

    [Fact]
    public void Values_should_vary_within_the_spread_and_be_recognized()
    {
        var rows = new LargeRows(capacity: 200, valueBytes: 100, spreadBytes: 3);
        var values = Enumerable.Range(0, 200).Select(row => rows.Value(row, version: 1)).ToList();

        Assert.Equal(Enumerable.Range(97, 7), values.Select(value => value.Length).Distinct().Order());
        Assert.All(values.Index(), value => Assert.True(rows.IsCurrent(value.Index, acknowledged: 1, value.Item)));
        Assert.False(rows.IsCurrent(0, acknowledged: 1, values[1]));
    }

    [Fact]
    public void Values_should_not_compress()
    {
        using var output = new MemoryStream();
        using (var deflate = new DeflateStream(output, CompressionLevel.SmallestSize, leaveOpen: true))
        {
            for (var value = 0; value < 200; value++)
                deflate.Write(_rows.Value(row: value / 2, version: 1 + (value % 2)));
        }

        Assert.True(output.Length >= 200 * 100);
    }

    [Fact]
    public void Only_the_acknowledged_version_should_be_accepted()
    {
        Write();
        Write();

        Assert.Null(Check(Version(2)));
        Assert.Equal("version 1 instead of 2", Check(Version(1)));
        Assert.Equal("no value instead of version 2", Check());
        Assert.NotNull(Check(Version(3)));
        Assert.NotNull(Check(Version(2), Version(1)));
        Assert.NotNull(Check(Found(_rows.Value(Row + 1, 2))));
        Assert.NotNull(Check(Found(_rows.Value(Row, 2)[..^1])));
        Assert.NotNull(Check(Found([]) with { IsDeleted = true }));
    }

    [Fact]
    public void Any_changed_byte_should_be_detected()
    {
        Write();

        Assert.All(Enumerable.Range(0, 100), index =>
        {
            var value = _rows.Value(Row, 1);
            value[index] ^= 1;
            Assert.NotNull(Check(Found(value)));
        });
    }

    [Fact]
    public void Read_that_overlaps_a_write_should_accept_either_version()
    {
        Write();
        Assert.True(_rows.TryBeginWrite(Row, out var version));

        Assert.False(_rows.TryBeginWrite(Row, out _));
        Assert.Null(Check(Version(1)));
        Assert.Null(Check(Version(2)));
        _rows.EndWrite(Row, version);
        Assert.Null(_rows.Check(Row, acknowledged: 1, [Version(1)]));
    }

    [Fact]
    public void Retried_write_should_be_accepted_as_a_sibling_but_not_alone()
    {
        _rows.MarkRetried(Row);
        Write();
        Write();

        Assert.Null(Check(Version(1), Version(2)));
        Assert.NotNull(Check(Version(1)));
    }

    [Fact]
    public void Removed_row_should_have_no_value()
    {
        Write();
        _rows.MarkRemoved(Row);

        Assert.Null(Check());
        Assert.Equal("a value that was deleted or has expired", Check(Version(1)));
    }

    private static VersionedValue Found(byte[] value) => new(value, "", IsDeleted: false, "");

    private VersionedValue Version(int version) => Found(_rows.Value(Row, version));

    private string? Check(params VersionedValue[] found) => _rows.Check(Row, _rows.Acknowledged(Row), found);

    private void Write()
    {
        Assert.True(_rows.TryBeginWrite(Row, out var version));
        _rows.EndWrite(Row, version);
    }
}
