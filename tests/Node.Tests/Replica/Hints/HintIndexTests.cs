using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class HintIndexTests
{
    private static readonly ReplicaId A = new(1);
    private static readonly ReplicaId B = new(2);

    private readonly HintIndex _hints = new();

    [Fact]
    public void Many_writes_of_a_key_should_be_one_hint()
    {
        for (ulong hash = 1; hash <= 5; hash++) Put(A, "a", hash, at: (long)hash);
        Put(A, "b", 1, at: 9);
        Put(B, "a", 1, at: 9);
        Assert.Equal(3, _hints.Count);
        var totals = _hints.Totals.Single(totals => totals.Target == A);
        Assert.Equal((2, 1L), (totals.Hints, totals.OldestAt));
        Assert.Equal(5ul, _hints.HashOf(A, Token.Of("a"u8)));
    }

    [Fact]
    public void Hint_should_be_removed_if_it_is_unchanged_or_the_current_record_was_acknowledged()
    {
        Put(A, "a", 1);
        Put(A, "a", 2);
        Assert.Equal(default, Settle(A, "a", hint: 1, record: 1, held: 2));
        Assert.True(Settle(A, "a", hint: 1, record: 2, held: 2).RemovesHint);
        Put(A, "a", 2);
        // The record was changed by a write that reached the target, so no new hint was created.
        var outcome = Settle(A, "a", hint: 2, record: 2, held: 3);
        Assert.Equal(new HintOutcome(RemovesHint: true, RemovesCopy: true), outcome);
        // Without a hint, a copy is removed only if it is the one that was handed off.
        Assert.Equal(default, Settle(default, "a", hint: 0, record: 2, held: 3));
        Assert.True(Settle(default, "a", hint: 0, record: 3, held: 3).RemovesCopy);
        Assert.Equal((0, 0L), (_hints.Count, _hints.Bytes));
        Assert.Empty(_hints.Targets);
    }

    [Fact]
    public void Copy_should_be_kept_while_it_is_needed()
    {
        Put(A, "a", 1);
        Put(B, "a", 1);
        Assert.False(Settle(A, "a", 1, 1, held: 1).RemovesCopy);
        Assert.True(Settle(B, "a", 1, 1, held: 1).RemovesCopy);
        Put(A, "a", 1);
        _hints.Collapse(B, new HintedRange(new Token(0), new Token(ulong.MaxValue), 1));
        Assert.False(Settle(A, "a", 1, 1, held: 1).RemovesCopy);
    }

    [Fact]
    public void Range_hint_should_replace_per_key_hints_until_its_replay_starts()
    {
        var range = new HintedRange(new Token(0), new Token(ulong.MaxValue), 1);
        Put(A, "a", 1);
        Put(A, "b", 1);
        _hints.Collapse(A, range);
        Assert.Equal((0, 0L), (_hints.Count, _hints.Bytes));
        Assert.False(Put(A, "c", 1));
        Assert.Equal([range], _hints.RangesOf(A));
        Assert.Equal(Enumerable.Range(0, 16), _hints.PartitionsOf(A, 16));

        _hints.BeginSettling(A, range);
        Assert.True(Put(A, "c", 2));
        _hints.EndSettling(A, range, isSettled: true);
        Assert.Empty(_hints.RangesOf(A));
        Assert.Equal(1, _hints.Count);
        Assert.Single(_hints.PartitionsOf(A, 16));
    }

    [Fact]
    public void Partitions_should_match_the_tokens_for_any_partition_count()
    {
        Put(A, "a", 1);
        var token = Token.Of("a"u8).Value;
        Assert.Equal([0], _hints.PartitionsOf(A, 1));
        Assert.Equal([(int)(token >> 56)], _hints.PartitionsOf(A, 256));
        Assert.Equal([(int)(token >> 48)], _hints.PartitionsOf(A, 65536));
        Assert.Equal((A, (int)(token >> 56)), _hints.Largest(256));
        Assert.Empty(_hints.PartitionsOf(B, 256));
    }

    [Fact]
    public void Node_should_be_behind_where_peers_hold_hints_for_it_or_have_not_reported()
    {
        var catchUp = new CatchUp(isRestart: true);
        catchUp.Use([A, B]);
        Assert.True(catchUp.IsBehind(new Token(0)));
        catchUp.Reported(A, CatchUp.ReportOf([], 16));
        Assert.True(catchUp.IsBehind(new Token(0)));
        catchUp.Reported(B, CatchUp.ReportOf([3, 15], 16));
        Assert.False(catchUp.IsBehind(new Token(0)));
        Assert.True(catchUp.IsBehind(new Token(0x3000_0000_0000_0000)));
        Assert.True(catchUp.IsBehind(new Token(ulong.MaxValue)));
        catchUp.Reported(B, CatchUp.ReportOf([], 16));
        Assert.False(catchUp.IsBehind(new Token(ulong.MaxValue)));

        catchUp.Opened(A);
        Assert.Equal(1, catchUp.Unheard);
        Assert.True(catchUp.IsBehind(new Token(0)));
        catchUp.Use([B]);
        Assert.False(catchUp.IsBehind(new Token(0)));

        var first = new CatchUp(isRestart: false);
        first.Use([A, B]);
        Assert.False(first.IsBehind(new Token(0)));
    }

    [Fact]
    public void Report_should_count_if_it_arrives_before_the_ring_in_which_its_sender_joins()
    {
        var catchUp = new CatchUp(isRestart: true);
        catchUp.Reported(A, CatchUp.ReportOf([], 16));
        catchUp.Reported(B, CatchUp.ReportOf([], 16));
        catchUp.Opened(B);

        catchUp.Use([A, B]);

        Assert.False(catchUp.LacksFrom(member => member == A));
        Assert.True(catchUp.LacksFrom(member => member == B));
    }

    private bool Put(ReplicaId target, string key, ulong hash, long at = 0) =>
        _hints.Put(target, Token.Of(System.Text.Encoding.UTF8.GetBytes(key)), new HintValue(hash, at, 100));

    private HintOutcome Settle(ReplicaId target, string key, ulong hint, ulong record, ulong held) =>
        _hints.Settle(new RemoveHintRequest(System.Text.Encoding.UTF8.GetBytes(key), target, hint, record), held, isOwned: false);
}
