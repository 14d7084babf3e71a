using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Simulation.Tests;

public sealed class RegisterVectorReaderTests
{
    private readonly PurgeTable _purges = new(_ => { });
    private readonly Dictionary<string, byte[]> _rows = new() { ["x"] = RecordOf(round: 1), ["y"] = RecordOf(round: 1) };
    private readonly List<string> _lookups = [];

    private bool AreRowsStable { get; set; }

    /// <summary>Runs after each lookup, as a commit on another thread can.</summary>
    private Action<string> AfterLookup { get; set; } = _ => { };

    [Theory]
    [InlineData(true, "unknown 2")]
    [InlineData(false, "1 2")]
    public void Atomic_query_should_not_combine_rows_from_before_and_after_a_commit(bool isAtomic, string expected)
    {
        AfterLookup = _ => _rows["x"] = _rows["y"] = RecordOf(round: 2);

        Assert.Equal(expected, Describe(Read(Query("x", "y") with { IsAtomic = isAtomic })));
    }

    [Fact]
    public void Atomic_query_should_read_stable_rows_once()
    {
        AreRowsStable = true;

        Assert.Equal("1 missing", Describe(Read(Query("x", "absent") with { IsAtomic = true })));
        Assert.Equal(["x", "absent"], _lookups);
    }

    [Fact]
    public void Missing_key_should_be_unknown_if_a_whole_purge_fits_between_the_passes()
    {
        AfterLookup = key =>
        {
            if (key == "x") _purges.Close(TokenRange.All, number: 1, id: 1);
        };

        Assert.Equal("unknown 1", Describe(Read(Query("absent", "x") with { IsAtomic = true })));
    }

    [Fact]
    public void Records_beyond_the_limit_should_be_unknown()
    {
        _rows["x"] = RecordOf(round: 1, valueBytes: RegisterVectorQuery.MinimumRecordBytes * 2 / 3);

        var vector = Read(Query("x", "x", "y") with { WantsRecords = true });

        Assert.Equal("1 unknown 1", Describe(vector));
        Assert.Equal([_rows["x"].Length, 0, _rows["y"].Length], vector!.Entries.Select(entry => entry.Record.Length));
        Assert.Equal([0, _rows["x"].Length, 0], vector.Entries.Select(entry => (int)entry.OmittedBytes));
    }

    [Theory]
    [InlineData(100, 10_000, 100)]
    [InlineData(20, 100_000, 3)]
    [InlineData(2, 500_000, 0)]
    public void Response_should_have_room_for_ordinary_values_but_not_for_large_ones(int keys, int valueBytes, int expectedRecords)
    {
        _rows["x"] = RecordOf(round: 1, valueBytes);

        var vector = Read(Query([.. Enumerable.Repeat("x", keys)]) with { WantsRecords = true });

        Assert.Equal(expectedRecords, vector!.Entries.Count(entry => !entry.Record.IsEmpty));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Query_should_stop_loading_rows_after_two_large_ones(bool wantsRecords)
    {
        _rows["x"] = RecordOf(round: 1, valueBytes: 1_000_000);

        var vector = Read(Query("x", "x", "y", "y") with { WantsRecords = wantsRecords });

        Assert.Equal(["x", "x"], _lookups);
        Assert.EndsWith("unknown unknown", Describe(vector), StringComparison.Ordinal);
        Assert.Equal(wantsRecords ? 4 * _rows["x"].Length : 0, vector!.Entries.Sum(entry => entry.OmittedBytes));
    }

    [Fact]
    public void Row_on_disk_should_not_prevent_the_lookups_of_later_rows()
    {
        Assert.Null(Read(Query("on disk", "x")));
        Assert.Equal(["on disk", "x"], _lookups);
    }

    private static byte[] RecordOf(ulong round, int valueBytes = 1) => RegisterCodec.Encode(
        RegisterRecord.Proposed(new Ballot(round, 1), new Register { Revision = round, IsDeleted = false, Value = new byte[valueBytes] }));

    private static RegisterVectorQuery Query(params string[] keys) => new([.. keys.Select(key => new ReadOnlyMemory<byte>(Encoding.UTF8.GetBytes(key)))]);

    private static string Describe(RegisterVector? vector) => string.Join(' ', vector!.Entries.Select(entry => entry switch
    {
        { IsMissing: true } => "missing",
        { Accepted.Round: > 0 and var round } => $"{round}",
        _ => "unknown",
    }));

    private RegisterVector? Read(RegisterVectorQuery query) => new RegisterVectorReader(LookUp, _purges).TryRead(query);

    private RowLookup LookUp(RowId row)
    {
        var key = Encoding.UTF8.GetString(row.Key.Span);
        _lookups.Add(key);
        var lookup = _rows.TryGetValue(key, out var record) ? MemoryLookup.Found : MemoryLookup.Absent;
        AfterLookup(key);
        return new RowLookup(key == "on disk" ? MemoryLookup.OnDisk : lookup, record, AreRowsStable);
    }
}
