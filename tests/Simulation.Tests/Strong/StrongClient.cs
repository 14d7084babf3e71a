using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// A strong key client that sends one request at a time to any node. If there is no response, it either retries, or gives up and never
/// learns the outcome.
/// </summary>
internal sealed class StrongClient(StrongRun run, int requests)
{
    private readonly long _clockLead = run.Simulation.Chance.Between(1, 40_000);
    private Guid _writer = run.Simulation.Chance.Guid();
    private ulong _stamp;
    private int _left = requests;

    /// <summary>The lease holder ID, which changes after each release.</summary>
    private Guid _holder = run.Simulation.Chance.Guid();

    /// <summary>The fencing token of the holder's last lease; 0 for none.</summary>
    private long _token;

    /// <summary>This writer's writes with unknown outcomes.</summary>
    private readonly List<RegisterOperation> _open = [];

    public bool IsDone { get; private set; }

    private Simulation Simulation => run.Simulation;

    private Chance Chance => Simulation.Chance;

    public void Next()
    {
        if (_left-- == 0)
        {
            IsDone = true;
            return;
        }

        Simulation.Events.After(Chance.Between(0, Chance.Of(0.5) ? 2_000 : 40_000), () =>
        {
            var operation = new RegisterOperation(Draw(), Simulation.Events.Now);
            run.HistoryOf(operation.Request.Key).Add(operation);
            Send(operation, Next);
        });
    }

    /// <summary>Reads a key, retrying until there is a response.</summary>
    public void Read(string key, Action then)
    {
        var operation = new RegisterOperation(new Get(key), Simulation.Events.Now);
        run.HistoryOf(operation.Request.Key).Add(operation);
        Send(operation, () =>
        {
            if (operation.Reply is null) Read(key, then);
            else then();
        });
    }

    private void Send(RegisterOperation operation, Action then)
    {
        var (request, attempt) = (operation.Request, ++operation.Attempts);
        if (attempt > 1 && request is WriteRequest write)
        {
            request = run.Bug switch
            {
                StrongBug.RepetitionNotMarked => write,
                StrongBug.LostAnswerCountsTwice => write with { WriteId = NewId() },
                _ => write with { WriteId = write.WriteId!.Value.AsRetry() },
            };
        }

        // A reservation is a read that also delays the writes.
        if (request is Get && run.UsesReservations && Chance.Of(0.5))
            request = new Reserve(request.Key, TimeSpan.FromMilliseconds(Chance.Between(0, 30))) { WriteId = NewId() };
        run.Submit(request, Take);
        Simulation.Events.After(Chance.Between(5_000, 60_000), () => TryAgain(attempt));

        void Take(ClientReply reply)
        {
            // A rejection is final only for the last attempt, because an earlier attempt could not know about later ones.
            if (operation.IsOver || (reply is RequestFailure && attempt != operation.Attempts)) return;
            if (reply is RequestTimeout)
            {
                TryAgain(attempt);
                return;
            }

            operation.IsOver = true;
            run.Cover(reply.GetType().Name);
            if (reply is StaleWrite late) _stamp = Math.Max(_stamp, late.Stamp);
            if (reply is NotEnoughReplicas or ClockOff or StaleWrite)
            {
                // The request had no effect, so it is left out of the history.
                run.HistoryOf(request.Key).Remove(operation);
                _left++;
            }
            else
            {
                operation.Told(reply is NoValue ? new NotFound(default) : reply, Simulation.Events.Now);
            }

            if (reply is WriteDone) Settle(operation);
            if (reply is Acquired acquired) _token = acquired.FencingToken;
            then();
        }

        void TryAgain(int after)
        {
            if (operation.IsOver || operation.Attempts != after) return;
            if (Chance.Of(0.8))
            {
                run.Cover("sent again");
                Send(operation, then);
                return;
            }

            run.Cover("given up");
            operation.IsOver = true;
            if (operation.Request is WriteRequest) _open.Add(operation);
            // Switch to a new writer, because this one's write may take effect at any later time.
            if (Chance.Of(0.3))
            {
                _writer = Chance.Guid();
                _open.Clear();
            }

            then();
        }
    }

    /// <summary>The writer's next write has taken effect, so its earlier ones no longer can.</summary>
    private void Settle(RegisterOperation next)
    {
        foreach (var operation in _open.Where(operation => operation.Request.Key.Span.SequenceEqual(next.Request.Key.Span))) operation.Next = next;
        _open.Clear();
    }

    private WriteRequest DrawLease(byte[] key)
    {
        if (_token == 0 || Chance.Of(0.6)) return new Acquire(key, _holder, run.LeaseTime) { FencingToken = Chance.Of(0.5) ? _token : 0 };
        var release = new Release(key, _holder);
        (_holder, _token) = (Chance.Guid(), 0);
        return release;
    }

    private WriteId NewId() => new(_writer, _stamp = Math.Max(_stamp + 1, (ulong)(Simulation.Events.Now + _clockLead)));

    private ClientRequest Draw()
    {
        var key = Encoding.UTF8.GetBytes(Chance.OneOf(run.Keys));
        var seen = run.HistoryOf(key).Select(operation => operation.Reply).OfType<Found>().LastOrDefault()?.ETag;
        var dice = Chance.Between(1, 100);
        if (dice <= (run.Workload == StrongWorkload.Expiries ? 80 : 35)) return new Get(key);
        var id = NewId();
        if (run.Workload == StrongWorkload.Leases) return DrawLease(key) with { WriteId = id };
        var condition = Chance.Between(1, 10) switch
        {
            <= 4 => default,
            <= 6 => new WriteCondition(WriteConditionKind.DoesNotExist),
            <= 7 => new WriteCondition(WriteConditionKind.Exists),
            _ => seen is null ? default : new WriteCondition(WriteConditionKind.ETagIs, seen),
        };
        if (run.Workload == StrongWorkload.Counters && dice <= 85) return new Add(key, Chance.OneOf([1, 1, 5, -1])) { WriteId = id };
        if (dice <= 50 || (run.Workload == StrongWorkload.Counters && dice <= 92)) return new Delete(key) { WriteId = id, Condition = condition };
        if (run.Workload == StrongWorkload.Counters) return new Put(key, UnicodeText.ToUtf8(Chance.OneOf(["100", "text"]))) { WriteId = id };
        var put = new Put(key, Encoding.UTF8.GetBytes(run.NextValue())) { WriteId = id, Condition = condition };
        return dice <= 90 && run.Workload != StrongWorkload.Expiries ? put : put with { TimeToLive = run.LifeTime };
    }
}
