using CsCheck;

namespace AkkaKv.Protocol.Tests;

public class LaneTests
{
    /// <summary>Akka silently drops messages larger than 128,000 bytes. This leaves space for its envelope.</summary>
    private const int SafeFrameBytes = 100_000;

    private readonly LaneOutbox _outbox = new(new LaneSettings());
    private readonly LaneInbox _inbox = new();

    /// <summary>A merged record can exceed the size that each replica accepts.</summary>
    [Fact]
    public void Merged_record_should_reach_a_supporting_peer_without_filling_the_queue()
    {
        var body = new byte[LaneInbox.MaximumMergedBytes];
        body[^1] = 7;
        _outbox.Open(7);
        var inbox = new LaneInbox();
        inbox.Open(7);
        Assert.True(_outbox.TryEnqueue(1, MessageKind.ReplicaRecord, body, long.MaxValue));
        Assert.True(_outbox.TryEnqueue(2, MessageKind.ReplicaStore, new byte[1_000_000], long.MaxValue));
        Assert.False(_outbox.TryEnqueue(3, MessageKind.ReplicaRecord, new byte[LaneInbox.MaximumMergedBytes + 1], long.MaxValue));

        List<LaneItem> came = [];
        while (_outbox.NextFrame(now: 0, ringEpoch: 1, clock: default) is { } frame)
        {
            var ack = inbox.Accept(frame, out var messages);
            came.AddRange(messages);
            _outbox.Acknowledge(ack!.Session, ack.Through);
        }

        Assert.Equal([1UL, 2UL], came.Select(item => item.Number));
        Assert.True(came[0].Body.Span.SequenceEqual(body));
        Assert.Equal(0, _outbox.QueuedBytes);
    }

    [Fact]
    public void Sent_messages_should_be_counted_across_sessions_without_expired_ones()
    {
        foreach (var session in (ulong[])[7, 8])
        {
            _outbox.Open(session);
            _outbox.TryEnqueue(1, MessageKind.Put, new byte[10], deadline: 5);
            _outbox.TryEnqueue(2, MessageKind.Put, new byte[10], long.MaxValue);
            _outbox.TryEnqueue(3, MessageKind.Put, new byte[10], long.MaxValue);
            _outbox.NextFrame(now: 10, ringEpoch: 1, clock: default);
            _outbox.Close();
        }

        Assert.Equal(4, _outbox.SentMessages);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Every_queued_message_arrives_intact_at_most_once_and_in_time() =>
        LaneRun.Runs.Sample(run => run.Check(), iter: 200);

    [Theory]
    [InlineData(10)]
    [InlineData(20_000)]
    public void Withdrawn_write_should_not_be_sent(int bytes)
    {
        _outbox.Open(7);
        _inbox.Open(7);
        _outbox.TryEnqueue(1, MessageKind.Put, new byte[bytes], long.MaxValue);
        _outbox.TryEnqueue(2, MessageKind.Put, new byte[bytes], long.MaxValue);
        _outbox.TryEnqueue(1, MessageKind.Written, new byte[10], long.MaxValue);

        Assert.True(_outbox.TryWithdrawWrite(1));
        _inbox.Accept(_outbox.NextFrame(now: 0, ringEpoch: 1, clock: default)!, out var sent);

        Assert.Equal([(2UL, MessageKind.Put), (1UL, MessageKind.Written)], sent.Select(item => (item.Number, item.Kind)));
        Assert.False(_outbox.TryWithdrawWrite(2));
        Assert.Equal(0, _outbox.QueuedBytes);
    }

    [Fact]
    public void Withdrawals_should_affect_only_the_writes_queued_before_them()
    {
        _outbox.Open(7);
        _inbox.Open(7);
        foreach (var number in new ulong[] { 1, 2 })
        {
            Assert.False(_outbox.TryWithdrawWrite(number));
            _outbox.TryEnqueue(number, MessageKind.Put, new byte[10], long.MaxValue);
            Assert.True(_outbox.TryWithdrawWrite(number));
        }

        _outbox.TryEnqueue(1, MessageKind.Delete, new byte[10], long.MaxValue);
        _inbox.Accept(_outbox.NextFrame(now: 0, ringEpoch: 1, clock: default)!, out var sent);

        Assert.Equal([(1UL, MessageKind.Delete)], sent.Select(item => (item.Number, item.Kind)));
    }

    [Fact]
    public void A_closed_lane_accepts_no_messages()
    {
        Assert.False(Enqueue(1, 10));
        _outbox.Open(7);
        Assert.True(Enqueue(2, 10));
        Assert.True(Enqueue(3, 1_000_000));
        Assert.Equal([2UL, 3UL], _outbox.Close());
        Assert.False(Enqueue(4, 10));
        Assert.Null(NextFrame());
        Assert.Equal(0, _outbox.QueuedBytes);
    }

    [Fact]
    public void A_partly_sent_message_counts_as_unsent_when_the_lane_closes()
    {
        _outbox.Open(7);
        Enqueue(1, 100_000);
        Assert.NotNull(NextFrame());
        Assert.Equal([1UL], _outbox.Close());
    }

    [Fact]
    public void A_message_too_large_to_reassemble_is_rejected()
    {
        var outbox = new LaneOutbox(new LaneSettings { QueueBytes = int.MaxValue });
        outbox.Open(1);
        Assert.False(outbox.TryEnqueue(1, MessageKind.ReplicaStore, new byte[LaneInbox.MaximumMergedBytes + 1], long.MaxValue));
        Assert.True(outbox.TryEnqueue(2, MessageKind.ReplicaStore, new byte[LaneInbox.MaximumMergedBytes], long.MaxValue));
    }

    [Fact]
    public void Anti_entropy_sends_one_message_per_frame_and_delays_no_other_traffic()
    {
        _outbox.Open(7);
        _inbox.Open(7);
        for (ulong number = 1; number <= 3; number++) _outbox.TryEnqueue(number, MessageKind.TreeHashes, new byte[100], long.MaxValue);
        for (ulong number = 11; number <= 20; number++) Enqueue(number, 500);

        _inbox.Accept(NextFrame()!, out var messages);
        Assert.Equal([1UL, .. Enumerable.Range(11, 10).Select(i => (ulong)i)], messages.Select(item => item.Number));
        Assert.Equal(100, messages[0].Body.Length);
        _inbox.Accept(NextFrame()!, out messages);
        Assert.Equal([2UL], messages.Select(item => item.Number));
    }

    [Fact]
    public void A_different_ring_epoch_starts_a_new_frame()
    {
        _outbox.Open(7);
        long[] madeBy = [4, 4, 5, 5, 4, long.MaxValue];
        for (var place = 0; place < madeBy.Length; place++) _outbox.TryEnqueue((ulong)place, MessageKind.Get, new byte[10], long.MaxValue, madeBy[place]);

        List<(long Epoch, int Messages)> frames = [];
        while (_outbox.NextFrame(now: 0, ringEpoch: 5, clock: default) is { } frame) frames.Add((frame.RingEpoch, frame.Items.Length));
        Assert.Equal([(4, 2), (5, 2), (4, 1), (5, 1)], frames);
    }

    [Fact]
    public void Anti_entropy_with_another_ring_epoch_delays_small_messages_by_one_frame()
    {
        _outbox.Open(7);
        for (ulong number = 1; number <= 4; number++) _outbox.TryEnqueue(number, MessageKind.TreeHashes, new byte[100], long.MaxValue, ringEpoch: 5);
        for (ulong number = 11; number <= 13; number++) _outbox.TryEnqueue(number, MessageKind.Get, new byte[10], long.MaxValue, ringEpoch: 4);

        List<ulong[]> frames = [];
        while (_outbox.NextFrame(now: 0, ringEpoch: 5, clock: default) is { } frame) frames.Add([.. frame.Items.Select(item => item.Number)]);
        Assert.Equal([[1], [11, 12, 13], [2], [3], [4]], frames);
    }

    [Fact]
    public void Small_messages_overtake_a_large_one()
    {
        _outbox.Open(7);
        _inbox.Open(7);
        Enqueue(1, 2 * 1024 * 1024);
        Assert.Single(NextFrame()!.Items);
        for (ulong number = 2; number <= 41; number++) Enqueue(number, 500);

        // 40 messages of 500 bytes fit in the half frame that the large message leaves free.
        var frame = NextFrame()!;
        Assert.Equal(Enumerable.Range(1, 41).Select(i => (ulong)i), frame.Items.Select(item => item.Number));
    }

    [Fact]
    public void Small_messages_do_not_starve_a_large_one()
    {
        _outbox.Open(7);
        _inbox.Open(7);
        Enqueue(1, 200_000);
        ulong number = 1;
        var frames = 0;
        for (var isDone = false; !isDone; frames++)
        {
            while (_outbox.QueuedBytes < 1_000_000) Enqueue(++number, 900);
            Assert.InRange(frames, 0, 8);
            var frame = NextFrame()!;
            _outbox.Acknowledge(7, _inbox.Accept(frame, out var messages)!.Through);
            isDone = messages.Any(message => message.Number == 1);
        }

        Assert.Equal(7, frames);
    }

    [Fact]
    public void Nothing_is_sent_while_the_window_is_full_but_a_heartbeat()
    {
        _outbox.Open(7);
        for (ulong number = 1; number <= 1_000; number++) Enqueue(number, 1_000);
        LaneFrame? last = null;
        while (NextFrame() is { } frame) last = frame;
        var heartbeat = _outbox.Heartbeat(1, default);

        Assert.Empty(heartbeat.Items);
        Assert.Equal(last!.Sequence + 1, heartbeat.Sequence);
        _outbox.Acknowledge(7, heartbeat.Sequence);
        Assert.NotNull(NextFrame());
    }

    [Fact]
    public void Acknowledgments_from_another_session_do_not_open_the_window()
    {
        _outbox.Open(7);
        for (ulong number = 1; number <= 1_000; number++) Enqueue(number, 1_000);
        while (NextFrame() is not null)
        {
        }

        _outbox.Acknowledge(6, ulong.MaxValue);
        Assert.Null(NextFrame());
    }

    [Fact]
    public void A_frame_outside_the_current_session_is_ignored()
    {
        Assert.Null(_inbox.Accept(new LaneFrame(0, 1, [], 1, default), out _));
        _inbox.Open(7);
        Assert.Null(_inbox.Accept(new LaneFrame(6, 1, [], 1, default), out _));
        Assert.Equal(new LaneAck(7, 3), _inbox.Accept(new LaneFrame(7, 3, [], 1, default), out _));
        Assert.Null(_inbox.Accept(new LaneFrame(7, 3, [], 1, default), out _));
    }

    [Fact]
    public void Mismatched_chunks_are_dropped()
    {
        _inbox.Open(7);
        ulong sequence = 0;
        foreach (var (total, offset, length) in new[] { (10, 5, 5), (10, 0, 11), (-1, 0, 1), (int.MaxValue, 0, 1), (10, 0, 5), (10, 6, 4), (9, 5, 4) })
        {
            var piece = new LaneItem(1, MessageKind.ReplicaStore, TimeSpan.Zero, new byte[length], total, offset);
            Assert.NotNull(_inbox.Accept(new LaneFrame(7, ++sequence, [piece], 1, default), out var messages));
            Assert.Empty(messages);
        }
    }

    [Fact]
    public void A_distant_deadline_is_clamped_to_the_wire_format()
    {
        _outbox.Open(7);
        Assert.True(_outbox.TryEnqueue(1, MessageKind.Get, new byte[1], long.MaxValue - 1));
        Assert.Equal(TimeSpan.FromMilliseconds(uint.MaxValue), NextFrame()!.Items[0].Remaining);
    }

    [Fact]
    public void Settings_that_would_lose_frames_are_rejected()
    {
        foreach (var bytes in new[] { 0, LaneSettings.MinimumFrameBytes - 1, LaneSettings.MaximumFrameBytes + 1 })
            Assert.Throws<ArgumentOutOfRangeException>(() => new LaneOutbox(new LaneSettings { FrameBytes = bytes }));
        Assert.Throws<ArgumentOutOfRangeException>(() => new LaneOutbox(new LaneSettings { FrameItems = 0 }));
    }

    /// <summary>Uses the longest encoding of every number, bodies of any size, and no item limit.</summary>
    [Fact]
    public void No_frame_is_ever_too_large_for_Akka() => Gen.Select(
        Gen.Int[LaneSettings.MinimumFrameBytes, LaneSettings.MaximumFrameBytes],
        Gen.OneOf(Gen.Int[0, 2], Gen.Int[0, 200], Gen.Int[0, 40_000], Gen.Int[0, 200_000]).Array[1, 40]).Sample(
        (frameBytes, sizes) =>
        {
            var settings = new LaneSettings { FrameBytes = frameBytes, FrameItems = int.MaxValue, QueueBytes = 64 << 20, WindowBytes = 64 << 20 };
            var outbox = new LaneOutbox(settings);
            outbox.Open(ulong.MaxValue);
            foreach (var size in sizes)
            {
                var body = new byte[size];
                for (var i = 0; i < (size < 100 ? 200 : 1); i++)
                    Assert.True(outbox.TryEnqueue(ulong.MaxValue, (MessageKind)int.MaxValue, body, long.MaxValue - 1));
            }

            while (outbox.NextFrame(0, long.MaxValue, new HybridTimestamp(ulong.MaxValue)) is { } frame)
            {
                var length = ProtocolCodec.Encode(frame).Length;
                Assert.InRange(length, 1, SafeFrameBytes - 1);
                Assert.InRange(length, 1, frameBytes + 64);
            }
        },
        iter: 500);

    [Fact]
    public void Chunks_that_declare_large_messages_should_not_reserve_their_size()
    {
        var first = new LaneItem(1, MessageKind.Put, default, new byte[10], LaneInbox.MaximumMergedBytes);
        var frame = new LaneFrame(Session: 7, Sequence: 1, [.. Enumerable.Repeat(first, 20)], RingEpoch: 1, default);
        _inbox.Open(7);

        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.NotNull(_inbox.Accept(frame, out var messages));

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
        Assert.Empty(messages);
    }

    private bool Enqueue(ulong number, int bytes) => _outbox.TryEnqueue(number, MessageKind.ReplicaStore, new byte[bytes], long.MaxValue);

    private LaneFrame? NextFrame() => _outbox.NextFrame(now: 0, ringEpoch: 1, clock: default);
}
