using System.Buffers.Binary;
using CsCheck;

namespace AkkaKv.Protocol.Tests;

/// <summary>A randomized run of one direction of a lane, over a network with delays, losses and reconnections.</summary>
internal sealed class LaneRun
{
    private static readonly LaneSettings Settings = new() { WindowBytes = 256 * 1024, QueueBytes = 4 * 1024 * 1024 };

    private readonly IReadOnlyList<(Act Act, int Choice)> _acts;
    private readonly LaneOutbox _outbox = new(Settings);
    private readonly LaneInbox _inbox = new();
    private readonly Dictionary<ulong, (int Bytes, long Deadline, long RingEpoch)> _taken = [];
    private readonly HashSet<ulong> _arrived = [];
    private readonly HashSet<ulong> _excused = [];
    private readonly HashSet<ulong> _givenUp = [];
    private readonly Queue<LaneFrame> _frames = new();
    private readonly Queue<LaneAck> _acks = new();
    private readonly Dictionary<ulong, int> _inFlight = [];
    private ulong _session;
    private ulong _number;
    private long _now = 1_000;
    private long _ringEpoch = 1;

    private LaneRun(IReadOnlyList<(Act, int)> acts) => _acts = acts;

    private enum Act
    {
        EnqueueTiny, EnqueueSmall, EnqueueLarge, EnqueueUrgent, Send, SendMany, Deliver, Lose, TakeAcks, Wait, Heartbeat, ChangeRing, Reconnect, Close,
    }

    /// <summary>Mostly ordinary traffic. Losses and reconnections are rare, so that many messages are in flight when they occur.</summary>
    public static Gen<LaneRun> Runs { get; } = Gen.Select(
        Gen.Frequency(
            (20, Gen.Enum<Act>()),
            (80, Gen.Int[(int)Act.EnqueueTiny, (int)Act.Deliver].Select(act => (Act)act)),
            (30, Gen.Const(Act.Deliver)),
            (20, Gen.Const(Act.TakeAcks))),
        Gen.Int[0, 2 * 1024 * 1024]).List[1, 200].Select(acts => new LaneRun(acts));

    /// <summary>Runs the steps and throws if a guarantee is violated.</summary>
    public void Check()
    {
        Reconnect();
        foreach (var (act, choice) in _acts)
        {
            Do(act, choice);
            Assert.InRange(_outbox.QueuedBytes, 0, Settings.QueueBytes);
            Assert.InRange(_inFlight.Values.Sum(), 0, Settings.WindowBytes + Settings.FrameBytes);
        }

        // The network is reliable from here on, so every message not yet lost arrives and the queue drains.
        if (!_outbox.IsOpen) Reconnect();
        do
        {
            while (_frames.Count > 0) Deliver();
            TakeAcks();
        }
        while (Send());

        Assert.Equal(0, _outbox.QueuedBytes);
        Assert.Empty(_taken.Keys.Except(_arrived).Except(_excused).Except(_givenUp));
        Assert.Empty(_arrived.Intersect(_givenUp));
    }

    public override string ToString() => string.Join(' ', _acts.Select(act => $"{act.Act}({act.Choice})"));

    private void Do(Act act, int choice)
    {
        switch (act)
        {
            case Act.EnqueueTiny:
                for (var i = 0; i < choice % 600; i++) Enqueue(i % 4, long.MaxValue);
                break;
            case Act.EnqueueSmall:
                for (var i = 0; i < choice % 50; i++) Enqueue(choice % 16_000, long.MaxValue);
                break;
            case Act.EnqueueLarge:
                Enqueue(choice, long.MaxValue);
                break;
            case Act.EnqueueUrgent:
                Enqueue(choice / (1 + choice % 50), _now + choice % 5);
                break;
            case Act.Send:
                Send();
                break;
            case Act.SendMany:
                while (Send())
                {
                }

                break;
            case Act.Deliver:
                Deliver();
                break;
            case Act.Lose:
                if (_frames.TryDequeue(out var lost)) Excuse(lost);
                break;
            case Act.TakeAcks:
                TakeAcks();
                break;
            case Act.Wait:
                _now += choice % 8;
                break;
            case Act.Heartbeat:
                if (_outbox.IsOpen) _frames.Enqueue(_outbox.Heartbeat(1, default));
                break;
            case Act.ChangeRing:
                _ringEpoch++;
                break;
            case Act.Reconnect:
                Reconnect();
                break;
            case Act.Close:
                foreach (var number in _outbox.Close())
                {
                    Assert.DoesNotContain(number, _arrived);
                    _givenUp.Add(number);
                }

                break;
        }
    }

    private void Enqueue(int bytes, long deadline)
    {
        var number = ++_number;
        // Most messages use the current ring, some the previous one, and some do not specify one.
        var ringEpoch = number % 16 == 0 ? long.MaxValue : _ringEpoch - (number % 7 == 0 ? 1 : 0);
        if (_outbox.TryEnqueue(number, MessageKind.ReplicaStore, Body(number, bytes), deadline, ringEpoch)) _taken.Add(number, (bytes, deadline, ringEpoch));
    }

    private bool Send()
    {
        if (_outbox.NextFrame(_now, _ringEpoch, clock: default) is not { } frame)
        {
            foreach (var (number, message) in _taken.Where(message => message.Value.Deadline <= _now)) _excused.Add(number);
            return false;
        }

        Assert.InRange(ProtocolCodec.Encode(frame).Length, 1, Settings.FrameBytes + 64);
        foreach (var item in frame.Items)
        {
            var deadline = _taken[item.Number].Deadline;
            Assert.True(deadline > _now, "An expired message was sent.");
            Assert.Equal(deadline == long.MaxValue ? TimeSpan.Zero : TimeSpan.FromMilliseconds(deadline - _now), item.Remaining);
            var isWhole = item.Offset + item.Body.Length >= item.TotalBytes;
            if (isWhole) Assert.Equal(Math.Min(_taken[item.Number].RingEpoch, _ringEpoch), frame.RingEpoch);
        }

        _inFlight[frame.Sequence] = frame.Items.Sum(item => item.Body.Length);
        _frames.Enqueue(frame);
        return true;
    }

    private void Deliver()
    {
        if (!_frames.TryDequeue(out var frame)) return;
        if (_inbox.Accept(frame, out var messages) is not { } ack)
        {
            Excuse(frame);
            return;
        }

        if (frame.NeedsAck) _acks.Enqueue(ack);
        foreach (var message in messages)
        {
            Assert.True(_arrived.Add(message.Number), $"Message {message.Number} arrived twice.");
            Assert.Equal((0, 0), (message.TotalBytes, message.Offset));
            Assert.True(message.Body.Span.SequenceEqual(Body(message.Number, _taken[message.Number].Bytes)), "A message was damaged.");
        }
    }

    private void TakeAcks()
    {
        while (_acks.TryDequeue(out var ack))
        {
            _outbox.Acknowledge(ack.Session, ack.Through);
            if (ack.Session != _session) continue;
            foreach (var sequence in _inFlight.Keys.Where(sequence => sequence <= ack.Through).ToList()) _inFlight.Remove(sequence);
        }
    }

    /// <summary>The messages in a lost frame are allowed to be missing.</summary>
    private void Excuse(LaneFrame frame)
    {
        foreach (var item in frame.Items) _excused.Add(item.Number);
    }

    private void Reconnect()
    {
        _session++;
        _inFlight.Clear();
        _inbox.Open(_session);
        _outbox.Open(_session);
    }

    /// <summary>Bytes that identify their message and offset.</summary>
    private static byte[] Body(ulong number, int bytes)
    {
        var body = new byte[bytes];
        for (var at = 0; at + 8 <= bytes; at += 4096)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(body.AsSpan(at), number * 1_000_003 + (ulong)at);
        }

        return body;
    }
}
