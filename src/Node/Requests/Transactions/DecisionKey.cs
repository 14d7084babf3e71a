using AkkaKv.Protocol;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>The value of a decision key.</summary>
/// <param name="Attempt">The last attempt that has ended. Every earlier one has aborted, or has resolved all of its intents.</param>
/// <param name="Keys">The keys that it has committed, and that may still have its intents; or their <see cref="KeyLists"/>.</param>
internal sealed record Decision(ulong Attempt, IReadOnlyList<ReadOnlyMemory<byte>> Keys)
{
    /// <summary>True in the heartbeat of a large attempt.</summary>
    public bool IsNextLarge { get; init; }

    public static Decision Decode(ReadOnlyMemory<byte> bytes)
    {
        var wire = Wire.Decision.Parser.ParseFrom(bytes.Span);
        return new Decision(wire.Attempt, [.. wire.Keys.Select(key => key.Memory)]) { IsNextLarge = wire.IsNextLarge };
    }

    public byte[] Encode() =>
        new Wire.Decision { Attempt = Attempt, IsNextLarge = IsNextLarge, Keys = { Keys.Select(ClientCodec.Wrap) } }.ToByteArray();
}

/// <summary>The owner's side of a decision key, which records the outcome of one attempt at a time.</summary>
/// <remarks>Every write is conditional on the previous one, so any node can abort the running attempt by deleting the key.</remarks>
internal sealed class DecisionKey(TransactionEnvironment environment, StepSender steps, Guid id)
{
    /// <summary>A running attempt rewrites the key after this long, to show that its owner is alive.</summary>
    public const int HeartbeatMilliseconds = 200;

    private WriteCondition _unchanged = new(WriteConditionKind.DoesNotExist);
    private Task _heartbeat = Task.CompletedTask;
    private bool _isUndecided;

    public AttemptId Attempt { get; private set; } = new(id, 0);

    public Token Token { get; } = Token.Of(TransactionKeys.Decision(id));

    /// <summary>When the last attempt or write began, in monotonic milliseconds.</summary>
    public long UsedAt { get; private set; }

    /// <summary>True if the key must not be written again, because its value is unknown or intents still depend on it.</summary>
    public bool IsAbandoned { get; set; }

    /// <summary>True if the running attempt belongs to a large transaction.</summary>
    public bool IsLarge { get; set; }

    private byte[] Key => field ??= TransactionKeys.Decision(Attempt.Decision);

    /// <summary>Must succeed before the first intent is staged, because a missing key means that the attempt has aborted.</summary>
    public Task<RequestFailure?> CreateAsync(long deadline) => WriteAsync(new Decision(0, []), deadline, tries: 1);

    public void BeginAttempt()
    {
        Invariant.Assert(!IsAbandoned && !_isUndecided);
        (Attempt, UsedAt, _isUndecided) = (Attempt with { Number = Attempt.Number + 1 }, environment.Now, true);
    }

    public void SendHeartbeatIfDue()
    {
        if (!_isUndecided || IsAbandoned || !_heartbeat.IsCompleted || environment.Now - UsedAt < HeartbeatMilliseconds) return;
        var undecided = new Decision(Attempt.Number - 1, []) { IsNextLarge = IsLarge };
        _heartbeat = WriteAsync(undecided, environment.DefaultDeadline, IsLarge ? int.MaxValue : StepSender.FewTries);
    }

    /// <summary>Stops the heartbeats.</summary>
    public Task EndAttemptAsync()
    {
        _isUndecided = false;
        return _heartbeat;
    }

    /// <summary>The commit point. After a <see cref="RequestTimeout"/>, the attempt may have committed.</summary>
    public async Task<RequestFailure?> CommitAsync(IReadOnlyList<ReadOnlyMemory<byte>> keys, long deadline)
    {
        await EndAttemptAsync().ConfigureAwait(false);
        if (IsAbandoned) return new PreconditionFailed("", "");
        return await WriteAsync(new Decision(Attempt.Number, keys), deadline, tries: int.MaxValue).ConfigureAwait(false);
    }

    public Task DeleteAsync()
    {
        Invariant.Assert(!IsAbandoned && !_isUndecided);
        return steps.SendAsync(new Delete(Key) { Condition = _unchanged }, environment.DefaultDeadline).AsTask();
    }

    private async Task<RequestFailure?> WriteAsync(Decision decision, long deadline, int tries)
    {
        UsedAt = environment.Now;
        var put = new Put(Key, decision.Encode()) { Condition = _unchanged };
        var reply = await steps.SendAsync(put, deadline, tries).ConfigureAwait(false);
        if (reply is Written written) _unchanged = new WriteCondition(WriteConditionKind.ETagIs, written.ETag);
        else IsAbandoned = true;
        return reply is Written ? null : (RequestFailure)reply;
    }
}
