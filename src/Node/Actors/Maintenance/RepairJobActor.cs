using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The repair job for one partition. It schedules rounds of comparisons between the owners, and purges of deleted records. The owners do
/// the work (<see cref="RepairWorkerActor"/>).
/// </summary>
/// <remarks>
/// <para>Cluster sharding runs one job per partition across the cluster. Its state is in the journal, so it resumes after moving to another
/// node. A job that cannot reach the journal, the owners or the budget waits and retries; nothing else is affected. During a network
/// partition, two jobs may run for the same partition. The second only compares owners that already match, and the journal stops one of the
/// two at its next event.</para>
/// <code>
/// RepairOrder     from an operator or a node   -> RepairShown; may change the job's state
/// Step            if work is due, requests a slot from the budget
/// SlotGranted    from the budget              starts the next exchange or purge step
/// ExchangeDone    from an owner                persists the result, then starts the next exchange
/// PurgeDone       from an owner                persists the result, then starts the next purge step
/// </code>
/// </remarks>
internal sealed class RepairJobActor : ReceivePersistentActor, IWithTimers
{
    /// <summary>Jobs use the cluster's own journal, even if an application that embeds the node has another default.</summary>
    public const string JournalId = "akka.persistence.journal.akkakv";

    /// <inheritdoc cref="JournalId"/>
    public const string SnapshotStoreId = "akka.persistence.snapshot-store.akkakv";

    private const int SnapshotInterval = 50;
    private const int MaximumBackoffSteps = 64;
    private const int MaximumCloseAttempts = 8;

    private readonly NodeContext _node;
    private readonly PeerTable _peers;
    private readonly IActorRef _budget;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly long _interval;
    private RepairJob _job;

    /// <summary>True once it is this partition's turn for a first round. Merely showing a job does not start one.</summary>
    private bool _isScheduled;
    private bool _hasSlot;
    private long _slotExpiresAt;

    /// <summary>The exchange in flight. For a purge step, both source and target are the owner that runs it.</summary>
    private RepairPair? _inFlight;

    /// <summary>The purge whose step is in flight; null during an exchange.</summary>
    private PurgeRun? _purging;

    /// <summary>The number of the latest order. Results of earlier orders are ignored.</summary>
    private long _number;
    private long _orderDeadline;
    private long _notBefore;
    private int _failures;
    private string _waitingFor = "";

    public RepairJobActor(int partition, NodeContext node, PeerTable peers, IActorRef budget)
    {
        PersistenceId = $"akkakv-repair-{partition}";
        JournalPluginId = JournalId;
        SnapshotPluginId = SnapshotStoreId;
        _node = node;
        _peers = peers;
        _budget = budget;
        _job = new RepairJob(partition);
        _interval = (long)node.Settings.RepairJobs.RoundInterval.TotalMilliseconds;
        Recover<RepairJob>(job => _job = job);
        Recover<SnapshotOffer>(offer => _job = (RepairJob)offer.Snapshot);
        Command<RepairOrder>(OnOrder);
        Command<SlotGranted>(OnSlotGranted);
        Command<ExchangeDone>(OnDone);
        Command<PurgeDone>(OnPurged);
        Command<Step>(_ => OnStep());
        Command<SaveSnapshotSuccess>(saved => DeleteMessages(saved.Metadata.SequenceNr));
        Command<DeleteMessagesSuccess>(_ => { });
        Command<DeleteMessagesFailure>(failure =>
            _log.Debug("Failed to delete old events of the repair job for partition {0}: {1}", partition, failure.Cause.Message));
        Command<SaveSnapshotFailure>(failure =>
            _log.Debug("Failed to save a snapshot of the repair job for partition {0}: {1}", partition, failure.Cause.Message));
    }

    private sealed class Step;

    /// <inheritdoc/>
    public override string PersistenceId { get; }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private RepairJobSettings Settings => _node.Settings.RepairJobs;

    /// <summary>Monotonic milliseconds, for deadlines.</summary>
    private long MonotonicNow => Monotonic.Milliseconds(_node.Time);

    /// <summary>Unix time in milliseconds, for persisted state.</summary>
    private long Now => _node.Time.GetUtcNow().ToUnixTimeMilliseconds();

    private bool IsDue => _job.IsDue(Now, _isScheduled || _job.LastFullRoundAt > 0 ? _interval : long.MaxValue);

    public static Props Props(int partition, NodeContext node, PeerTable peers, IActorRef budget) =>
        Akka.Actor.Props.Create(() => new RepairJobActor(partition, node, peers, budget));

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        // Hundreds of jobs may be started together, so their first steps are spread over the interval.
        var first = Settings.StepInterval * (_job.Partition % 16) / 16;
        Timers.StartSingleTimer(nameof(Step), new Step(), first);
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        if (_hasSlot) _budget.Tell(new SlotReturned(_job.Partition));
        base.PostStop();
    }

    /// <inheritdoc/>
    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) =>
        _log.Info("Repair of partition {0} is interrupted because its state cannot be written: {1}", _job.Partition, cause.Message);

    /// <inheritdoc/>
    protected override void OnRecoveryFailure(Exception reason, object? message = null) =>
        _log.Info("Repair of partition {0} cannot start yet because its state cannot be read: {1}", _job.Partition, reason.Message);

    private void OnOrder(RepairOrder order)
    {
        _isScheduled |= order.Verb == RepairVerb.Touch;
        var changed = order.Verb switch
        {
            RepairVerb.Start => _job.Requested(),
            RepairVerb.Pause => _job.Paused(),
            RepairVerb.Resume => _job.Resumed(),
            RepairVerb.HintedRange => _job.Hinted(order.HintedRange),
            _ => _job,
        };
        var caller = order.Verb is RepairVerb.Touch or RepairVerb.HintedRange ? ActorRefs.Nobody : Sender;
        Save(changed, () =>
        {
            caller.Tell(new RepairShown(_job, _waitingFor));
            if (order.Verb is RepairVerb.Start or RepairVerb.Resume) _notBefore = 0;
            if (order.Verb is not (RepairVerb.Touch or RepairVerb.Show)) OnStep();
        });
    }

    private void OnStep()
    {
        Timers.StartSingleTimer(nameof(Step), new Step(), _inFlight is null && !IsDue ? Settings.IdleInterval : Settings.StepInterval);
        if (_inFlight is { } purging && _purging is not null && MonotonicNow > _orderDeadline)
            Fail($"{NameOf(purging.Source)} did not finish a purge step within {Settings.ExchangeLimit}");
        else if (_inFlight is { } pair && MonotonicNow > _orderDeadline)
            Fail($"{NameOf(pair.Source)} did not finish the comparison with {NameOf(pair.Target)} within {Settings.ExchangeLimit}");
        if (_hasSlot && MonotonicNow > _slotExpiresAt) _hasSlot = false;
        if (_inFlight is null && !IsDue) GoIdle("");
        else if (_inFlight is null && MonotonicNow < _notBefore) ReleaseSlot();
        else
        {
            if (!_hasSlot) _waitingFor = $"one of {Settings.Places} repair slots";
            _budget.Tell(new SlotWanted(_job.Partition, _job.Urgency, _hasSlot || _inFlight is not null));
        }
    }

    private void OnSlotGranted(SlotGranted granted)
    {
        _hasSlot = true;
        _slotExpiresAt = MonotonicNow + (long)Settings.Lease.TotalMilliseconds;
        if (_inFlight is null) Proceed();
    }

    /// <summary>Starts the next exchange or purge step, if one is due and this job holds a slot.</summary>
    private void Proceed()
    {
        if (!_hasSlot || _inFlight is not null || !IsDue)
        {
            if (_inFlight is null) GoIdle("");
            return;
        }

        if (_node.Ring is not { } ring) return;
        if (_job.Partition >= ring.Document.Partitions.Length)
        {
            GoIdle("the ring to have this partition again");
            return;
        }

        if (_job is { Current: null } and ({ IsPurgeDue: true } or { Purge: not null }))
        {
            if (_job.Purge is null && !Settings.Purges)
            {
                Save(_job with { IsPurgeDue = false }, () => { });
                return;
            }

            Save(_job.PurgeBegun(NewId(), Now), () => Purge(ring));
            return;
        }

        Save(_job.Begun(ring.OwnerIdsOf(_job.Partition), Now), () =>
        {
            if (_inFlight is null && _job is { IsPaused: false, Left: [var next, ..] }) Compare(ring, next);
        });
    }

    private void Compare(Ring ring, RepairPair pair)
    {
        if (ring.MemberOf(pair.Source) is not { } source || ring.MemberOf(pair.Target) is null)
        {
            Save(_job.AbandonRange(Now), () => { });
            return;
        }

        // With an unreachable owner, the exchange would hold the slot until it times out.
        if (new[] { pair.Source, pair.Target }.Where(owner => !_peers.IsReachable(owner)).Select(NameOf).FirstOrDefault() is { } down)
        {
            Fail($"{down} to be reachable");
            return;
        }

        _inFlight = pair;
        _waitingFor = $"{source.Name} to compare its data with {NameOf(pair.Target)}";
        _orderDeadline = MonotonicNow + (long)Settings.ExchangeLimit.TotalMilliseconds;
        WorkerOn(source).Tell(new ExchangeOrder(++_number, _job.Partition, pair.Target));
    }

    /// <summary>Tells an owner to run the next purge step.</summary>
    private void Purge(Ring ring)
    {
        if (_inFlight is not null || _job is not { IsPaused: false, Purge: { } run }) return;
        var owners = MaintenanceOrder.Of(ring, _job.Partition);
        if (owners.FirstOrDefault(owner => _peers.IsReachable(owner.ReplicaId)) is not { } owner)
        {
            Fail("an owner to be reachable");
            return;
        }

        (_purging, _inFlight) = (run, new RepairPair(owner.ReplicaId, owner.ReplicaId));
        _waitingFor = $"{owner.Name} to run a purge step ({run.Phase.ToString().ToLowerInvariant()})";
        _orderDeadline = MonotonicNow + (long)Settings.ExchangeLimit.TotalMilliseconds;
        WorkerOn(owner).Tell(new PurgeOrder(++_number, _job.Partition, run));
    }

    private void OnPurged(PurgeDone done)
    {
        if (_purging is not { } run || done.Number != _number) return;
        var failed = done.Report.Outcome == PurgeOutcome.Failed;
        // The last step tells all members that the purge has ended. After enough failures, the job gives up on members that it cannot
        // reach, and the next purge tells them. Until then, repair does not send deleted records to replicas that lack them. A blocked
        // purge has removed nothing, so one failure is enough.
        var isLeftOpen = failed && run.Phase == PurgePhase.Close && (run.BlockedBy.Length > 0 || _failures >= MaximumCloseAttempts);
        if (!failed || isLeftOpen) _failures = 0;
        Save(isLeftOpen ? _job.PurgeLeftOpen(Now) : _job.PurgeStepped(run, done.Report, NewId(), Now), () =>
        {
            if (failed && !isLeftOpen)
            {
                Fail(done.Report.Detail);
                return;
            }

            (_inFlight, _purging) = (null, null);
            if (_job.LastPurge is { BlockedBy.Length: > 0 } last && _job.Purge is null)
                _log.Info("Abandoned the purge of partition {0}: {1}", _job.Partition, last.BlockedBy);
            Proceed();
        });
    }

    private static ulong NewId() => (ulong)Random.Shared.NextInt64(1, long.MaxValue);

    private void OnDone(ExchangeDone done)
    {
        if (_inFlight is not { } pair || _purging is not null || done.Number != _number) return;
        if (done.Report.Outcome == ExchangeOutcome.Failed)
        {
            Fail($"{NameOf(pair.Source)} failed to compare its data with {NameOf(pair.Target)}: {done.Report.Detail}");
            return;
        }

        _failures = 0;
        Save(_job.Compared(pair, done.Report, Now), () =>
        {
            _inFlight = null;
            Proceed();
        });
    }

    /// <summary>Releases the slot and retries later, with exponential backoff.</summary>
    private void Fail(string reason)
    {
        (_inFlight, _purging) = (null, null);
        _number++;
        var step = (long)Settings.StepInterval.TotalMilliseconds;
        _notBefore = MonotonicNow + new Backoff(step, MaximumBackoffSteps * step).Milliseconds(_failures++);
        _waitingFor = reason;
        ReleaseSlot();
    }

    /// <summary>Releases the slot because there is nothing to do.</summary>
    private void GoIdle(string waitingFor)
    {
        _waitingFor = _job.IsPaused ? "an operator to resume it" : waitingFor;
        ReleaseSlot();
    }

    private void ReleaseSlot()
    {
        if (!_hasSlot) return;
        _hasSlot = false;
        _budget.Tell(new SlotReturned(_job.Partition));
    }

    /// <summary>Persists the job's new state if it has changed, then continues.</summary>
    private void Save(RepairJob job, Action then)
    {
        if (ReferenceEquals(job, _job) || job == _job)
        {
            then();
            return;
        }

        Persist(job, saved =>
        {
            _job = saved;
            if (LastSequenceNr % SnapshotInterval == 0) SaveSnapshot(_job);
            then();
        });
    }

    private ActorSelection WorkerOn(RingMember member) => Context.ActorSelection(
        $"{_node.Settings.AkkaScheme}://{AkkaConfig.SystemName}@{member.Host}:{member.Port}{RepairWorkerActor.Path}");

    private string NameOf(ReplicaId replica) => _node.NameOf(replica);
}
