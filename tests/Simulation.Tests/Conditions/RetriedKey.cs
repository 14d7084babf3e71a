using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// One client's write loses its request or its response. Another client then changes the key, and the first one retries. The later write
/// must survive, and so must the retry if it is acknowledged and nothing was entitled to replace it.
/// </summary>
/// <param name="simulation">The run.</param>
/// <param name="key">The key.</param>
/// <param name="isCalm">True if nothing fails, so that a replaced value must not return even as a sibling.</param>
internal sealed class RetriedKey(Simulation simulation, string key, bool isCalm)
{
    private const string Retried = "retried";
    private const string Later = "later";

    /// <summary>A node cannot tell how long a retry was in transit, unless that exceeds the jitter.</summary>
    private const int GapMicroseconds = ((int)FrameDelay.JitterMilliseconds + 5) * 1_000;

    private readonly RetryingClient _retrier = new(simulation);
    private readonly RetryingClient _other = new(simulation);
    private WriteRequest _first = null!;
    private long _firstSentAt;
    private WriteRequest? _later;
    private bool _isLaterAcknowledged;
    private bool _hasLaterSeenFirst;
    private bool _isRetryAcknowledged;

    public bool IsDone { get; private set; }

    private Chance Chance => simulation.Chance;

    private bool IsLastWriteWins => simulation.PolicyOf(key) == ConflictPolicy.LastWriteWins;

    public void Start() => simulation.Events.After(Chance.Between(0, 300_000), () =>
    {
        if (Chance.Of(0.5)) SendFirst(context: default);
        else _other.Send(new Put(key, "old") { W = Consistency.All }, OnOldValueWritten);
    });

    public void CheckFinalRead(Func<string, ClientReply> read)
    {
        var values = RetryingClient.ValuesOf(read(key));
        var holds = $"{key} holds [{string.Join(", ", values)}]";
        if (_isLaterAcknowledged && _later is Put)
        {
            if (!values.Contains(Later)) throw new SimulationFault($"A retry replaced a later write: {holds}.");
            simulation.Checker.Cover(values.Count > 1 ? "retry became a sibling" : "later write kept");
        }

        if (_first is not Put) return;
        var isSameDataCenter = _retrier.DataCenter == _other.DataCenter;
        if (isCalm && isSameDataCenter && _hasLaterSeenFirst && _isLaterAcknowledged)
        {
            if (values.Contains(Retried)) throw new SimulationFault($"A retry brought back a replaced value: {holds}.");
            simulation.Checker.Cover(_later is Delete ? "deleted value stayed deleted" : "replaced value stayed replaced");
        }

        var mayBeReplaced = _hasLaterSeenFirst || IsLastWriteWins || _later is { Context.IsEmpty: true };
        if (_isRetryAcknowledged && !mayBeReplaced && !values.Contains(Retried))
            throw new SimulationFault($"An acknowledged retry was lost: {holds}.");
    }

    private void OnOldValueWritten(ClientReply reply)
    {
        // A write whose outcome is unknown could replace the others at any time.
        if (reply is WriteDone done) SendFirst(Chance.Of(0.3) ? done.Context : default);
        else IsDone = true;
    }

    private void SendFirst(ReadOnlyMemory<byte> context)
    {
        WriteRequest write = Chance.Of(0.3) ? new Delete(key) : new Put(key, Retried);
        if (Chance.Of(0.15)) write = write with { Condition = new(Chance.OneOf([WriteConditionKind.Exists, WriteConditionKind.DoesNotExist])) };
        _first = write with { WriteId = _retrier.NextId(), Context = context, W = Level() };
        _firstSentAt = simulation.Events.Now;
        if (Chance.Of(0.3)) Pause(ReadForLater);
        else _retrier.Send(_first, OnFirstAttemptEnded);
    }

    private void OnFirstAttemptEnded(ClientReply reply)
    {
        // An attempt that is still running is concurrent with any other write.
        if (reply is RequestTimeout) IsDone = true;
        else Pause(ReadForLater);
    }

    private void ReadForLater() => _other.Send(new Get(key), read =>
    {
        if (read is RequestFailure)
        {
            Retry();
            return;
        }

        _hasLaterSeenFirst = RetryingClient.ValuesOf(read).Contains(Retried);
        var context = read is Found found ? found.Context : ((NotFound)read).Context;
        var isBlind = Chance.Of(0.5) && simulation.PolicyOf(key) != ConflictPolicy.KeepConcurrent;
        WriteRequest write = Chance.Of(0.35) ? new Delete(key) : new Put(key, Later);
        _later = write with { WriteId = _other.NextId(), Context = isBlind ? default : context, W = Level() };
        _other.Write(_later, reply =>
        {
            _isLaterAcknowledged = reply is WriteDone;
            Retry();
        });
    });

    private void Retry() => simulation.Events.After(Chance.Between(0, 100_000), () => _retrier.Retry(_first, _firstSentAt, further: 2, reply =>
    {
        _isRetryAcknowledged = reply is WriteDone;
        if (reply is RequestTimeout { CauseCode: CauseCode.LaterWrite }) simulation.Checker.Cover("retry not applied");
        IsDone = true;
    }));

    /// <summary>Clocks order the writes under last-write-wins, and tell the age of a retry that has waited at a paused node.</summary>
    private void Pause(Action then)
    {
        var dependsOnClocks = IsLastWriteWins || simulation.Faults.PauseEveryMilliseconds > 0;
        var skew = dependsOnClocks ? simulation.Faults.ClockLagMilliseconds * 1_000 : 0;
        simulation.Events.After(GapMicroseconds + skew + Chance.Between(0, 50_000), then);
    }

    private Consistency Level() => !isCalm && Chance.Of(0.3) ? Consistency.One : Consistency.Default;
}
