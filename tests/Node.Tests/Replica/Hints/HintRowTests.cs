using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Freezes the on-disk format of hint rows. They sort after all records and are contiguous per target and partition.</summary>
public sealed class HintRowTests
{
    private static readonly ReplicaId Target = new(0x1122_3344_5566_7788);

    [Fact]
    public void Rows_should_match_the_golden_files()
    {
        Check("hint-row-v1", HintRow.Of(Target, "name"u8));
        Check("hint-value-v1", HintRow.ValueOf(new HintValue(0x0123_4567_89AB_CDEF, 1_700_000_000_000, 150)));
        Check("hint-range-row-v1", HintRow.First(Target, new Token(0x4000_0000_0000_0000)));
        Check("hint-range-value-v1", HintRow.RangeValueOf(new Token(0x4FFF_FFFF_FFFF_FFFF), 1_700_000_000_000));
    }

    [Fact]
    public void Row_should_identify_its_target_and_key()
    {
        Assert.True(HintRow.TryRead(HintRow.Of(Target, "name"u8), out var target, out var token, out var key));
        Assert.Equal((Target, Token.Of("name"u8)), (target, token));
        Assert.True(key.Span.SequenceEqual("name"u8));
        Assert.True(HintRow.TryReadValue(HintRow.ValueOf(new HintValue(1, 2, 3)), out var hint));
        Assert.Equal(new HintValue(1, 2, 3), hint);
        Assert.True(HintRow.TryReadRange(HintRow.RangeValueOf(new Token(7), 8), out var last, out var at));
        Assert.Equal((new Token(7), 8L), (last, at));
        Assert.False(HintRow.TryRead(RowKey.Of("name"u8), out _, out _, out _));
        Assert.False(HintRow.TryReadValue(HintRow.RangeValueOf(new Token(7), 8), out _));
        Assert.False(HintRow.TryReadRange(HintRow.ValueOf(hint), out _, out _));
    }

    [Fact]
    public void Rows_should_sort_after_records_and_within_their_range()
    {
        foreach (var target in new[] { Target, new ReplicaId(ulong.MaxValue) })
        {
            var row = HintRow.Of(target, "name"u8);
            var token = Token.Of("name"u8);
            Assert.False(RowKey.IsRecord(row));
            Assert.True(row.AsSpan().SequenceCompareTo(RowKey.End) > 0);
            Assert.True(RowKey.Of("name"u8).AsSpan().SequenceCompareTo(RowKey.End) < 0);
            Assert.True(HintRow.First(target, token).AsSpan().SequenceCompareTo(row) < 0);
            Assert.True(HintRow.EndOf(target, token).AsSpan().SequenceCompareTo(row) > 0);
            Assert.True(HintRow.EndOf(target, new Token(ulong.MaxValue)).AsSpan().SequenceCompareTo(row) > 0);
            Assert.True(HintRow.EndOf(target, new Token(token.Value - 1)).AsSpan().SequenceCompareTo(row) < 0);
        }
    }

    private static void Check(string name, byte[] bytes, [CallerFilePath] string here = "")
    {
        var file = Path.Combine(Path.GetDirectoryName(here)!, "..", "..", "testdata", name + ".hex");
        if (!File.Exists(file) && Environment.GetEnvironmentVariable("AKKAKV_WRITE_GOLDEN") == "1") File.WriteAllText(file, Convert.ToHexStringLower(bytes) + "\n");
        Assert.Equal(File.ReadAllText(file).Trim(), Convert.ToHexStringLower(bytes));
    }
}
