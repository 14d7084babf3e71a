using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// A client that sends one request at a time to random nodes. It reuses the tokens of every response, sometimes stale ones, and retries
/// writes with an unknown outcome on a randomly chosen node. It reports what it sends and receives to the <see cref="ClientOracle"/>.
/// </summary>
internal sealed class SimClient
{
    private const int PatienceMicroseconds = 400_000;

    private readonly Simulation _simulation;
    private readonly WriteIdSource _writeIds;
    private readonly Dictionary<string, List<Receipt>> _receipts = [];

    /// <summary>True if the client prefers W=1 and writes without a context, so that it keeps writing on both sides of a partition.</summary>
    private readonly bool _isWeak;
    private int _left;

    /// <summary>When the current request was first sent, in microseconds.</summary>
    private long _sentAt;

    public SimClient(Simulation simulation, int requests)
    {
        _simulation = simulation;
        _left = requests;
        _isWeak = simulation.Faults.CutLinksHoldFrames;
        _writeIds = new WriteIdSource(simulation.Chance.Guid());
    }

    /// <summary>Chooses the nodes and retries instead, if it is set.</summary>
    public ShippedClient? Library { get; init; }

    public bool IsDone { get; private set; }

    private Chance Chance => _simulation.Chance;

    public void Next()
    {
        if (_left-- == 0)
        {
            IsDone = true;
            return;
        }

        // Slow the client down so that the workload outlasts long pauses, and a key's history outlasts an abandoned attempt.
        var pause = _simulation.Faults is { PauseEveryMilliseconds: > 0, ArePausesShort: false } ? 300_000 : _isWeak ? 200_000 : 30_000;
        _simulation.Events.After(Chance.Between(0, pause), () => Send(Draw(), Chance.OneOf(_simulation.Nodes), Chance.Between(0, 3)));
    }

    private void Send(Call call, SimNode node, int retries)
    {
        if (Library is not null)
        {
            if (Library.HidesDelays) _simulation.Oracle.Abandoned(call);
            Library.Send(call.Request, reply =>
            {
                if (reply is RequestTimeout) Next();
                else Take(call, reply);
            });
            return;
        }

        var isOver = false;
        _simulation.Submit(node, call, reply =>
        {
            if (isOver) return;
            isOver = true;
            if (reply is RequestTimeout) Retry();
            else Take(call, reply);
        });
        _simulation.Events.After(PatienceMicroseconds, () =>
        {
            if (isOver) return;
            isOver = true;
            _simulation.Oracle.Abandoned(call);
            Retry();
        });

        void Retry()
        {
            if (call.Request is WriteRequest { WriteId: { } id } write && retries > 0)
            {
                var again = new Call
                {
                    Request = write with { WriteId = id.AsRetry(), AgeMilliseconds = WriteRetries.ToAge((_simulation.Events.Now - _sentAt) / 1_000) },
                    Write = call.Write,
                    Floor = call.Floor,
                    HasWrongContext = call.HasWrongContext,
                };
                Send(again, Chance.OneOf(_simulation.Nodes), retries - 1);
            }
            else
            {
                Next();
            }
        }
    }

    private void Take(Call call, ClientReply reply)
    {
        if (!_receipts.TryGetValue(call.Key, out var receipts)) _receipts.Add(call.Key, receipts = []);
        if (_simulation.Oracle.Received(call, reply) is { } receipt) receipts.Add(receipt);
        Next();
    }

    private Call Draw()
    {
        _sentAt = _simulation.Events.Now;
        var key = _simulation.NextKey();
        var receipt = Remembered(key);

        // A crowd reads first, because its writes would otherwise replace each other.
        if (receipt is null && _simulation.Faults.CrowdSize > 0) return new Call { Request = new Get(key) };
        var wrong = Chance.Of(0.01) ? WrongContext(key) : default;
        var basis = wrong.IsEmpty && Chance.Of(ContextChance()) ? receipt : null;
        var context = basis?.Context ?? wrong;
        var floor = wrong.IsEmpty && _simulation.IsModelled ? _simulation.Checker.HistoryOf(key).FloorOf(context) : DotSet.Empty;
        if (Chance.Of(_simulation.HasShortHistories && receipt is not null ? 0.1 : 0.45))
        {
            var get = new Get(key) { R = Level(), Context = context, IsStrict = Chance.Of(0.3) };
            return new Call { Request = get, Floor = floor, HasWrongContext = !wrong.IsEmpty };
        }

        var isDelete = Chance.Of(0.25);
        var write = _simulation.NewWrite(isDelete);
        WriteRequest request = isDelete ? new Delete(key) : new Put(key, write.Value!) { TimeToLive = TimeToLive() };
        var condition = Chance.Of(0.15) ? Condition(receipt) : default;
        if (condition.Kind != WriteConditionKind.None && basis is not null && Chance.Of(0.5)) (basis, context, floor) = (null, default, default);
        request = request with
        {
            W = Level(),
            Context = context,
            IsStrict = Chance.Of(0.2),
            WantsReplicas = Chance.Of(_simulation.HasShortHistories ? 1 : 0.5),
            WriteId = Chance.Of(0.1) ? null : _writeIds.Next(),
            Condition = condition,
        };
        var call = new Call { Request = request, Write = write, Floor = floor, HasWrongContext = !wrong.IsEmpty };
        _simulation.Oracle.Began(call, basis, condition.Kind is WriteConditionKind.ETagIs or WriteConditionKind.VersionIs ? receipt : null);
        return call;
    }

    private double ContextChance()
    {
        if (_simulation.Faults.CrowdSize > 0) return 0.98;
        if (_isWeak) return 0.7;
        return _simulation.HasShortHistories ? 0.9 : 0.6;
    }

    /// <summary>Usually the latest response that the client received for the key, otherwise a random one.</summary>
    private Receipt? Remembered(string key)
    {
        if (!_receipts.TryGetValue(key, out var receipts) || receipts.Count == 0) return null;
        return Chance.Of(0.8) ? receipts[^1] : Chance.OneOf(receipts);
    }

    private ReadOnlyMemory<byte> WrongContext(string key)
    {
        if (Chance.Of(0.3)) return new byte[] { 1, 2, 3 };
        var other = _receipts.FirstOrDefault(pair => pair.Key != key && pair.Value.Count > 0);
        return other.Value is null ? ReadOnlyMemory<byte>.Empty : other.Value[^1].Context;
    }

    private WriteCondition Condition(Receipt? receipt) => Chance.Between(0, 3) switch
    {
        0 => new WriteCondition(WriteConditionKind.Exists),
        1 => new WriteCondition(WriteConditionKind.DoesNotExist),
        2 => new WriteCondition(WriteConditionKind.ETagIs, receipt?.ETag ?? "0123456789abcdef"),
        _ => new WriteCondition(WriteConditionKind.VersionIs, receipt?.Version ?? "[Z,1]"),
    };

    private TimeSpan? TimeToLive() => !_simulation.HasShortHistories && Chance.Of(0.3)
        ? TimeSpan.FromMilliseconds(Chance.OneOf([1, 30, 100, 300, 1_000, 3_000, 600_000]))
        : null;

    /// <summary>A write that only a replaced node has stored must be salvaged.</summary>
    private Consistency LowestLevel => _simulation.Faults.ReplaceAfterMilliseconds > 0 ? Consistency.Of(2) : Consistency.One;

    private Consistency UsualLevel => _isWeak ? Consistency.One : Consistency.Default;

    private Consistency Level() => _simulation.HasShortHistories && Chance.Of(0.8) ? UsualLevel : Chance.OneOf<Consistency>(
    [
        Consistency.Default, Consistency.Default, Consistency.Default,
        LowestLevel, Consistency.Quorum, Consistency.All, Consistency.Of(2), Consistency.LocalQuorum, Consistency.EachQuorum,
    ]);
}
