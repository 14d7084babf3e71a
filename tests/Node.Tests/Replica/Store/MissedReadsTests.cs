using System.Collections.Concurrent;
using AkkaKv.Storage;

namespace AkkaKv.Node.Tests;

public sealed class MissedReadsTests : IDisposable
{
    private readonly GatedEngine _engine = new();
    private readonly BlockingCollection<(RowRead<string> Row, int Thread)> _read = [];

    [Fact]
    public async Task Retry_should_serve_the_rows_that_have_arrived_and_pass_the_others_to_a_reader()
    {
        var batch = new WriteBatch();
        batch.Put("arrived"u8, "a"u8);
        batch.Put("slow"u8, "s"u8);
        await _engine.CommitAsync(batch);
        _engine.IsOnDisk = key => key.AsSpan().SequenceEqual("bad"u8) ? throw new InvalidDataException() : key.AsSpan().SequenceEqual("slow"u8);
        var reads = Create(limit: 4);
        foreach (var key in (string[])["arrived", "slow", "bad", "absent"]) Assert.True(reads.TryAdd(System.Text.Encoding.UTF8.GetBytes(key), key));
        Assert.Empty(_read);

        reads.Retry();

        var results = Enumerable.Range(0, 4).Select(_ => Next()).ToDictionary(result => result.Row.Asked);
        Assert.Equal("a"u8, results["arrived"].Row.Value!.Value.Span);
        Assert.Equal("s"u8, results["slow"].Row.Value!.Value.Span);
        Assert.Equal(new RowRead<string>("absent", null, null), results["absent"].Row);
        Assert.IsType<InvalidDataException>(results["bad"].Row.Failure);
        Assert.Equal(["slow"], results.Where(result => result.Value.Thread != Environment.CurrentManagedThreadId).Select(result => result.Key));
        Assert.True(reads.IsEmpty);
    }

    [Fact]
    public void Reads_beyond_the_limit_should_be_rejected_until_there_is_room()
    {
        var reads = Create(limit: 1);
        Assert.True(reads.TryAdd([1], "first"));
        Assert.False(reads.TryAdd([2], "second"));
        reads.Retry();
        Assert.True(reads.TryAdd([2], "second"));
    }

    public void Dispose() => _read.Dispose();

    private MissedReads<string> Create(int limit) =>
        new(_engine, limit, rows => rows.ToList().ForEach(row => _read.Add((row, Environment.CurrentManagedThreadId))));

    private (RowRead<string> Row, int Thread) Next()
    {
        Assert.True(_read.TryTake(out var read, Eventually.Limit), "a row is read");
        return read;
    }
}
