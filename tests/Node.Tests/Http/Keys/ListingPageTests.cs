using System.Collections.Immutable;
using System.Text;
using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>Listing pages over 16 partitions, with fake coordinators.</summary>
public sealed class ListingPageTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly Ring _ring = new(Rings.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3)));
    private readonly FakeTimeProvider _time = new();
    private readonly List<int> _asked = [];
    private readonly SortedList<string, string> _keys = new(Comparer<string>.Create(
        (x, y) => RowKey.Of(Encoding.UTF8.GetBytes(x)).AsSpan().SequenceCompareTo(RowKey.Of(Encoding.UTF8.GetBytes(y)))));

    /// <summary>Overrides a partition's response.</summary>
    private Func<int, ClientReply?> _script = _ => null;

    [Fact]
    public async Task Page_should_go_on_to_the_next_partition_until_it_is_full()
    {
        Write(100);
        foreach (var limit in new[] { 1000, 99, 7, 1 }) Assert.Equal(_keys.Keys, await ListAsync(new Scan { Limit = limit }, pages: (100 + limit - 1) / limit));
    }

    [Fact]
    public async Task Page_should_ask_more_partitions_at_a_time_only_while_it_finds_little()
    {
        await PageAsync(new Scan());
        Assert.Equal(Enumerable.Range(0, 16), _asked);

        _asked.Clear();
        Write(1600);
        await PageAsync(new Scan { Limit = 50 });
        Assert.InRange(_asked.Count, 1, 2);
    }

    [Fact]
    public async Task Page_should_end_with_what_it_has_when_its_time_is_over()
    {
        Write(100);
        _script = partition =>
        {
            if (partition == 3) _time.Advance(TimeSpan.FromSeconds(1));
            return null;
        };

        var page = Assert.IsType<ScanPage>(await PageAsync(new Scan()));

        Assert.NotEmpty(page.Rows);
        Assert.False(page.Cursor.IsEmpty);
        Assert.Equal(_keys.Keys, await ListAsync(new Scan(), pages: 2));
    }

    [Fact]
    public async Task Page_should_be_empty_only_when_nothing_is_found_for_half_of_the_timeout()
    {
        _script = _ =>
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            return null;
        };

        Assert.False(Assert.IsType<ScanPage>(await PageAsync(new Scan())).Cursor.IsEmpty);
        // The rounds scan one, two and four partitions. Five seconds have elapsed after the third.
        Assert.Equal(Enumerable.Range(0, 7), _asked);
    }

    [Fact]
    public async Task Page_should_end_before_a_partition_that_fails_and_the_next_one_should_say_why()
    {
        Write(100);
        _script = partition => partition == 5 ? new NotEnoughReplicas(2, 1) : null;

        var page = Assert.IsType<ScanPage>(await PageAsync(new Scan()));

        Assert.Equal(RowKey.First(_ring.StartOf(5)), page.Cursor.ToArray());
        Assert.IsType<NotEnoughReplicas>(await PageAsync(new Scan { Cursor = page.Cursor }));
    }

    [Fact]
    public async Task Page_should_end_when_its_values_are_large()
    {
        Write(100, value: new string('x', ListingPage.LimitBytes / 4));

        var page = Assert.IsType<ScanPage>(await PageAsync(new Scan()));

        Assert.Equal(4, page.Rows.Length);
        Assert.Equal(_keys.Keys, await ListAsync(new Scan(), pages: 25));
    }

    private void Write(int count, string value = "")
    {
        for (var key = 0; key < count; key++) _keys[$"key-{key}"] = value;
    }

    private async Task<List<string>> ListAsync(Scan scan, int pages)
    {
        var keys = new List<string>();
        var read = 0;
        do
        {
            var page = Assert.IsType<ScanPage>(await PageAsync(scan));
            keys.AddRange(page.Rows.Select(row => Encoding.UTF8.GetString(row.Key.Span)));
            scan = scan with { Cursor = page.Cursor };
            read++;
        }
        while (!scan.Cursor.IsEmpty);

        // The last page can be empty, because the previous page cannot know that no key follows.
        Assert.InRange(read, pages, pages + 1);
        return keys;
    }

    private Task<ClientReply> PageAsync(Scan scan) => new ListingPage(AnswerAsync, _ring, _time).ReadAsync(scan, Timeout, CancellationToken.None);

    /// <summary>Acts as a coordinator of an older release, which ignores the prefix.</summary>
    private Task<ClientReply> AnswerAsync(Scan scan)
    {
        var partition = _ring.PartitionOf(ScanOperation.TokenOf(scan.Cursor)!.Value);
        _asked.Add(partition);
        if (_script(partition) is { } reply) return Task.FromResult(reply);
        var rows = _keys.Where(row => IsIn(Encoding.UTF8.GetBytes(row.Key))).Take(scan.Limit).Select(row => Row(row.Key, row.Value)).ToImmutableArray();
        ReadOnlyMemory<byte> next = rows.Length == scan.Limit ? RowKey.After(RowKey.Of(rows[^1].Key.Span))
            : partition == 15 ? []
            : RowKey.First(_ring.StartOf(partition + 1));
        return Task.FromResult<ClientReply>(new ScanPage(rows, next));

        bool IsIn(byte[] key) => _ring.PartitionOf(Token.Of(key)) == partition && RowKey.Of(key).AsSpan().SequenceCompareTo(scan.Cursor.Span) >= 0;
    }

    private static ScanRow Row(string key, string value) => new(
        Encoding.UTF8.GetBytes(key), new Found([new VersionedValue(Encoding.UTF8.GetBytes(value), "", false, "[n1,1]")], default, "", "[n1,1]", false));
}
