using System.Text;
using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>A node holds 100 records for B. One is unreadable, and B rejects another.</summary>
public sealed class HandoffTests : IHintSide, IRateLimiter
{
    private static readonly ReplicaId A = new(1);
    private static readonly ReplicaId B = new(2);

    private readonly FakeTimeProvider _time = new();
    private readonly Ring _ring = new(Rings.Of(A, B, new ReplicaId(3)));
    private readonly HintIndex _hints = new();
    private readonly Handoff _handoff;
    private readonly SortedList<string, string> _rows = new(StringComparer.Ordinal);
    private readonly HashSet<string> _taken = [];
    private readonly HashSet<string> _bad = ["key17", "key71"];
    private int _asked;

    public HandoffTests()
    {
        _handoff = new Handoff(_hints, this, AskAsync, this)
        {
            Time = _time,
            NewestRing = () => null,
            PurgeNumberOf = _ => 0,
            AdoptPurge = (_, _) => { },
        };
        foreach (var key in Enumerable.Range(0, 100).Select(number => $"key{number}")) Hint(key);
    }

    [Fact]
    public async Task Undeliverable_record_should_not_block_the_others()
    {
        var report = await RunAsync();

        Assert.Equal((98L, 2, null), (report.Records, report.Withheld, report.Failure));
        Assert.Equal(98, _taken.Count);
        // The failure is reported, and B is neither counted as behind nor told to wait for these hints.
        var totals = Assert.Single(_hints.Totals);
        Assert.Equal((2, 2), (totals.Hints, totals.Withheld));
        Assert.Contains("bad", totals.WithheldBecause, StringComparison.Ordinal);
        Assert.False(_hints.HoldsFor(B));
        Assert.Empty(_hints.PartitionsOf(B, 256, isWithheldCounted: false));

        // New hints are sent immediately. The two withheld ones wait for their retry time.
        _asked = 0;
        Hint("new");
        Assert.True(_hints.HoldsFor(B));
        var next = await RunAsync();
        Assert.Equal((1L, 0), (next.Records, next.Withheld));
        Assert.Equal(1, _asked);

        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(2, (await RunAsync()).Withheld);
        _bad.Clear();
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(0, (await RunAsync()).Records);
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(2, (await RunAsync()).Records);
        Assert.Empty(_hints.Targets);
    }

    [Fact]
    public async Task Rewritten_hint_should_be_retried_immediately()
    {
        await RunAsync();
        _bad.Clear();
        Hint("key17");
        Assert.True(_hints.HoldsFor(B));
        Assert.Equal(1, (await RunAsync()).Records);
        Assert.False(_hints.HoldsFor(B));
    }

    Task<HintPage> IHintSide.ReadAsync(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, int limitRows, int limitBytes, Func<Token, bool> isWithheld,
        CancellationToken cancellation)
    {
        var rows = _rows.Keys.Select(key => (Key: Encoding.UTF8.GetBytes(key), Row: HintRow.Of(B, Encoding.UTF8.GetBytes(key))))
            .Where(hint => hint.Row.AsSpan().SequenceCompareTo(from.Span) >= 0 && hint.Row.AsSpan().SequenceCompareTo(until.Span) < 0)
            .Where(hint => !isWithheld(Token.Of(hint.Key))).OrderBy(hint => Convert.ToHexString(hint.Row), StringComparer.Ordinal).ToList();
        var page = rows.Take(limitRows).Select(hint => new HintedRecord(hint.Key, 1, 1, hint.Key)
        {
            Error = _bad.Contains("key17") && Encoding.UTF8.GetString(hint.Key) == "key17" ? "a bad block" : null,
        });
        return Task.FromResult(new HintPage([.. page], rows.Count > limitRows ? rows[limitRows].Row : default));
    }

    Task<ReplicaReply[]> IHintSide.SettleAsync(IReadOnlyList<RemoveHintRequest> removals, CancellationToken cancellation)
    {
        foreach (var removal in removals)
        {
            _hints.Settle(removal, held: 1, isOwned: true);
            _rows.Remove(Encoding.UTF8.GetString(removal.Key.Span));
        }

        return Task.FromResult<ReplicaReply[]>([.. removals.Select(_ => new ReplicaStored())]);
    }

    ValueTask IRateLimiter.SpendAsync(long bytes, CancellationToken cancellation) => ValueTask.CompletedTask;

    private Task<HandoffReport> RunAsync() =>
        _handoff.RunAsync(B, A, _ring, new LeafShape(16), new HandoffWindow(64 * 1024, backOff: 100), CancellationToken.None);

    private void Hint(string key)
    {
        _rows[key] = key;
        _hints.Put(B, Token.Of(Encoding.UTF8.GetBytes(key)), new HintValue(1, 0, 0));
    }

    private Task<ReplicaReply> AskAsync(ReplicaId replica, ReplicaRequest request, CancellationToken cancellation)
    {
        _asked++;
        var keys = ((RecordPush)request).Rows.Select(row => Encoding.UTF8.GetString(row.Record.Span)).ToList();
        if (keys.Exists(_bad.Contains)) return Task.FromResult<ReplicaReply>(new ReplicaRefusal(RefusalReason.Unreadable, "a bad row"));
        _taken.UnionWith(keys);
        return Task.FromResult<ReplicaReply>(new ReplicaStored());
    }
}
