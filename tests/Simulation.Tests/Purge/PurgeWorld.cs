using System.Collections.Immutable;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// A single-threaded simulation of one partition's three replicas and two other members. The world delivers messages in any order and after
/// any delay, as paused processes would. Each write carries the writes that it has seen in its content type, which the world uses to check
/// the outcome.
/// </summary>
internal sealed partial class PurgeWorld
{
    public const ulong Digest = 77;

    public static readonly RepairRange Range = new(0, 1, 0);

    /// <summary>A former member that sorts after all others, so that it is the one whose entry stays.</summary>
    private static readonly ReplicaId LastFormerMember = new(ulong.MaxValue - 2);

    /// <summary>Entries that are never pruned. With them, every vector is long enough to prune.</summary>
    private static readonly VersionVector Padding = VersionVector.Of(
        Enumerable.Range(1, Pruning.PruneFrom).Select(id => new ReplicaId((ulong)id)).Append(LastFormerMember)
            .Select(replica => new VectorEntry(new VersionActor(replica, 1), 1)));

    private readonly Random _random;
    private readonly EventQueue _events = new();
    private readonly List<Action> _waiting = [];
    private readonly List<Action> _frozen = [];
    private readonly HashSet<ReplicaId> _formerMembers = [];
    private long _ringEpoch = 1;
    private long _ownersChangedIn = 1;
    private long _termBeganIn = 1;
    private ulong _hot;
    private readonly List<Write> _writes = [];
    private readonly Dictionary<(string Key, Dot Dot), int> _dots = [];

    /// <summary>For each write, one bit for itself and for each write that it has seen.</summary>
    private readonly Dictionary<WriteId, ulong> _masks = [];

    public PurgeWorld(int seed, PurgeBug bug = PurgeBug.None)
    {
        _random = new Random(seed);
        Bug = bug;
        Time = new NodeClock(_events);
        Owners = [new PurgeNode(this, "A", isOwner: true), new PurgeNode(this, "B", isOwner: true), new PurgeNode(this, "C", isOwner: true)];
        Others = [new PurgeNode(this, "D", isOwner: false), new PurgeNode(this, "E", isOwner: false)];
    }

    public PurgeBug Bug { get; }

    public uint Term => 1 + (uint)_formerMembers.Count;

    /// <summary>True to treat all keys as last-write-wins keys when a purge decides what they need.</summary>
    public bool IsLastWriteWins { get; set; }

    /// <inheritdoc cref="PurgeScope.MinimumReportAgeMilliseconds"/>
    public long MinimumReportAge { get; set; }

    public NodeClock Time { get; }

    /// <summary>Advances the clock.</summary>
    public void Advance(long milliseconds)
    {
        _events.After(milliseconds * 1_000, () => { });
        _events.Step();
    }

    /// <summary>Unix time in milliseconds.</summary>
    public long Now => Time.GetUtcNow().ToUnixTimeMilliseconds();

    public ImmutableArray<PurgeNode> Owners { get; private set; }

    public PurgeNode A => Owners[0];

    public PurgeNode B => Owners[1];

    public PurgeNode C => Owners[2];

    /// <summary>The members that are not replicas.</summary>
    public ImmutableArray<PurgeNode> Others { get; private set; }

    public PurgeNode D => Others[0];

    public PurgeNode E => Others[1];

    public IEnumerable<PurgeNode> Members => Owners.Concat(Others);

    /// <summary>Changes with the owners.</summary>
    public ulong RingDigest => Digest + (ulong)_ownersChangedIn - 1;

    /// <summary>The fraction of fallback writes that go to <see cref="E"/> instead of <see cref="D"/>.</summary>
    public double SecondFallbackChance { get; set; }

    /// <summary>True to make every vector long enough to prune.</summary>
    public bool PadsVectors { get; set; }

    /// <summary>The fraction of owners that a write treats as unreachable although they are up.</summary>
    public double SlowOwnerChance { get; set; }

    /// <summary>The fraction of requests and responses that are lost.</summary>
    public double Loss { get; set; }

    /// <summary>The fraction of records that are delayed until <see cref="Thaw"/>.</summary>
    public double FreezeChance { get; set; }

    /// <summary>The fraction of anti-entropy pushes that get a response.</summary>
    public double AnswerChance { get; set; } = 1;

    public int Waiting => _waiting.Count;

    public bool Chance(double probability) => _random.NextDouble() < probability;

    public bool IsFormerMember(ReplicaId replica) => replica == LastFormerMember || _formerMembers.Contains(replica)
        || (Bug == PurgeBug.PresentMemberPruned && replica == A.Id);

    /// <summary>Replaces an owner with a new node, which copies the purge numbers and the records of the remaining members.</summary>
    public PurgeNode Replace(PurgeNode owner)
    {
        var successor = new PurgeNode(this, $"{owner.Name[0]}{_formerMembers.Count + 1}", isOwner: true);
        Copy([.. Members.Where(member => member != owner)], successor);
        MarkFormerOwner(successor, owner);
        Owners = Owners.Replace(owner, successor);
        Remove(owner, successor);
        _ownersChangedIn = _ringEpoch;
        return successor;
    }

    /// <summary>Replaces a member that is not an owner with an empty node. The writes that relied on it may be lost.</summary>
    public PurgeNode Lose(PurgeNode other)
    {
        var successor = new PurgeNode(this, $"{other.Name[0]}{_formerMembers.Count + 1}", isOwner: false);
        successor.Purges.TakeAll(Others.First(member => member != other).Purges.Encoded);
        foreach (var write in _writes.Where(write => write.Acknowledgers.Contains(other))) write.IsAcknowledged = false;
        Others = Others.Replace(other, successor);
        Remove(other, successor);
        return successor;
    }

    /// <summary>Moves the partition from an owner to another member. The former owner keeps its records until it hands them off.</summary>
    public void Move(PurgeNode owner, PurgeNode other)
    {
        owner.Sync();
        Copy([owner], other);
        MarkFormerOwner(other, owner);
        (owner.IsOwner, other.IsOwner) = (false, true);
        Owners = Owners.Replace(owner, other);
        Others = Others.Replace(other, owner);
        _ownersChangedIn = ++_ringEpoch;
    }

    /// <summary>Lets the owners know that no copy is unmarked, as in a new cluster.</summary>
    public void SkipFirstSurvey()
    {
        foreach (var owner in Owners) owner.Purges.NoteSurveyed([TokenRange.All], Term);
    }

    private void Remove(PurgeNode member, PurgeNode successor)
    {
        member.Successor = successor;
        member.LastRingEpoch = _ringEpoch;
        _formerMembers.Add(member.Id);
        _termBeganIn = ++_ringEpoch;
    }

    /// <summary>Only the new owner is certain to see the ring with the move.</summary>
    private void MarkFormerOwner(PurgeNode successor, PurgeNode owner)
    {
        if (Bug != PurgeBug.FormerOwnerNotMarked) successor.Purges.MarkAll([(TokenRange.All, owner.Id)]);
    }

    private static void Copy(List<PurgeNode> sources, PurgeNode target)
    {
        foreach (var source in sources) target.Purges.TakeAll(source.Purges.Encoded);
        foreach (var source in sources)
        {
            foreach (var key in source.Keys) target.Take(key, source.Read(key)!, target.Purges.Of(TokenRange.All).Number, () => { });
        }

        target.Sync();
    }

    public void Later(Action action) => _waiting.Add(action);

    /// <summary>Sends a record. Some records are stuck in a paused process for an unknown time.</summary>
    private void Post(Action action)
    {
        if (Chance(FreezeChance)) _frozen.Add(action);
        else Later(action);
    }

    /// <summary>Resumes the paused processes.</summary>
    public void Thaw()
    {
        _waiting.AddRange(_frozen);
        _frozen.Clear();
    }

    /// <summary>Removes the pending messages. <see cref="Later"/> can requeue them.</summary>
    public List<Action> TakeWaiting()
    {
        var taken = _waiting.ToList();
        _waiting.Clear();
        return taken;
    }

    /// <summary>Delivers one pending message.</summary>
    public void Deliver()
    {
        // Continuations run only where a message is delivered.
        SynchronizationContext.SetSynchronizationContext(null);
        if (_waiting.Count == 0) return;
        var place = _random.Next(_waiting.Count);
        var next = _waiting[place];
        _waiting.RemoveAt(place);
        next();
    }

    /// <summary>Delivers all messages and syncs.</summary>
    public void Settle()
    {
        while (true)
        {
            while (_waiting.Count > 0) Deliver();
            foreach (var node in Members) node.Sync();
            if (_waiting.Count == 0) return;
        }
    }

    /// <summary>The record that a client reads, with the lowest purge number that it was read under.</summary>
    public static (Record? Record, ulong PurgeNumber) Read(string key, params PurgeNode[] from)
    {
        var number = from.Min(node => node.Purges.Of(TokenRange.All).Number);
        var found = from.Select(node => node.Read(key)).OfType<Record>().ToList();
        return (found.Count == 0 ? null : found.Aggregate(Record.Merge), number);
    }

    /// <summary>A read with read repair, whose messages can arrive at any time.</summary>
    public void ReadAndRepair(string key, PurgeNode coordinator, params PurgeNode[] from)
    {
        var (merged, number) = Read(key, from);
        if (merged is null) return;
        var isBeingPurged = coordinator.Purges.Of(TokenRange.All).IsOpen && merged.IsGone(Now);
        foreach (var node in from.Where(node => node.IsOwner))
        {
            if (node.Read(key) is { } held ? !held.Equals(merged) : !isBeingPurged) Send(coordinator, node, key, merged, number, () => { }, isSentAgain: false);
        }
    }

    /// <summary>A write that one member coordinates.</summary>
    /// <param name="key">The key.</param>
    /// <param name="at">The member that assigns the dot.</param>
    /// <param name="isDelete">Whether it is a delete.</param>
    /// <param name="seen">The record that was read before the write, if any.</param>
    /// <param name="context">True to supersede exactly that record; false to supersede the coordinator's record as well.</param>
    /// <param name="expiresAt">When it expires; null for never.</param>
    /// <param name="keepsSeen">True to store the versions that were read as siblings, and to supersede nothing.</param>
    /// <param name="hasHorizon">True for a delete that also hides all earlier writes that it has not seen.</param>
    /// <returns>The write's number; -1 if it was rejected.</returns>
    public int Put(
        string key, PurgeNode at, bool isDelete = false, (Record? Record, ulong PurgeNumber)? seen = null, bool context = false,
        long? expiresAt = null, bool keepsSeen = false, bool hasHorizon = false)
    {
        if (hasHorizon) Advance(2 * ClockMonitor.ToleranceMilliseconds);
        var number = _writes.Count;
        var saw = keepsSeen ? 0 : MaskOf(seen?.Record) | (context ? 0 : MaskOf(at.Held(key)));

        // A horizon hides all earlier writes, but it outlasts only the acknowledged ones for certain.
        var mustHide = hasHorizon ? MaskOfAll(key, earlier => earlier.IsAcknowledged) : 0;
        var write = new Write(key, isDelete, saw | mustHide, expiresAt) { MayHide = hasHorizon ? MaskOfAll(key, _ => true) : saw };
        var id = new WriteId(new Guid(1, 2, 3, new byte[8]), (ulong)number + 1);
        _masks[id] = saw | 1UL << number;
        var put = new Put(key, $"v{number}") { WriteId = id, TimeToLive = expiresAt is null ? null : TimeSpan.MaxValue, ExpiresAtUnixMilliseconds = expiresAt };
        var request = new AssignDotRequest
        {
            Write = isDelete ? new Delete(key) { WriteId = id } : put,
            Supersedes = ((keepsSeen ? null : seen?.Record?.Vector) ?? VersionVector.Empty).Merge(PadsVectors ? Padding : VersionVector.Empty),
            Observed = new Observations(context ? null : seen?.Record, seen?.PurgeNumber ?? 0),
            SupersedesLocalVersions = !context && !keepsSeen,
            HasHorizon = hasHorizon,
            Now = Now,
        };
        var purgeNumber = at.Purges.Of(TokenRange.All).Number;
        var outcome = at.AssignDot(key, request, () => Acknowledge(at));
        if (outcome.Record is not { } record) return -1;
        _writes.Add(write);
        var dot = record.Siblings.Single(sibling => sibling.WriteId.Number == (ulong)number + 1).Dot;
        if (!_dots.TryAdd((key, dot), number)) throw new SimulationFault($"{dot} of {key} was given to the writes {_dots[(key, dot)]} and {number}.");
        foreach (var owner in Owners.Where(owner => owner != at)) Replicate(owner);
        return number;

        void Replicate(PurgeNode owner)
        {
            if (!at.IsOwner) at.Hints.Add((key, owner));
            if (owner.IsUp && !Chance(SlowOwnerChance))
            {
                Send(at, owner, key, record, purgeNumber, () => Acknowledge(owner), isSentAgain: true);
                return;
            }

            var fallback = Chance(SecondFallbackChance) ? E : D;
            if (fallback != at) Send(at, fallback, key, record, purgeNumber, () => Acknowledge(fallback), isSentAgain: true, hintFor: owner);
        }

        void Acknowledge(PurgeNode node)
        {
            write.Acknowledgers.Add(node);
            write.IsAcknowledged |= write.Acknowledgers.Count(acknowledged => !acknowledged.IsFormer) >= 2;
        }
    }

    /// <summary>A write that the world does not check, so there can be any number of them.</summary>
    /// <returns>0, or -1 if it was rejected.</returns>
    public int PutHot(string key, PurgeNode at, bool isDelete = false, (Record Record, ulong PurgeNumber)? seen = null)
    {
        var number = at.Purges.Of(TokenRange.All).Number;
        var id = new WriteId(new Guid(9, 9, 9, new byte[8]), ++_hot);
        var outcome = at.AssignDot(key, new AssignDotRequest
        {
            Write = isDelete ? new Delete(key) { WriteId = id } : new Put(Encoding.UTF8.GetBytes(key), BitConverter.GetBytes(_hot)) { WriteId = id },
            Supersedes = seen?.Record.Vector ?? VersionVector.Empty,
            SupersedesLocalVersions = seen is null,
        }, () => { });
        if (outcome.Record is not { } record) return -1;
        foreach (var owner in Owners.Where(owner => owner != at)) Send(at, owner, key, record, number, () => { }, isSentAgain: true);
        return 0;
    }

    /// <summary>Starts the handoff of a member's hints, and of the records that it holds without a hint.</summary>
    public void HandOffAll(PurgeNode holder)
    {
        var unhinted = holder.IsOwner ? [] : holder.Keys.Where(key => holder.Hints.All(hint => hint.Key != key)).ToList();
        var moved = holder.Hints.Where(hint => !hint.Target.Current.IsOwner).ToList();
        holder.Hints.ExceptWith(moved);
        foreach (var key in unhinted.Concat(moved.Select(hint => hint.Key))) holder.Hints.UnionWith(Owners.Select(owner => (key, owner)));
        foreach (var (key, target) in holder.Hints.Where(hint => hint.Target.Current.IsUp).ToList()) HandOff(holder, key, target);
    }

    /// <summary>Hands off the current fallback copy to its target, then removes it if nothing else needs it.</summary>
    public void HandOff(PurgeNode holder, string key, PurgeNode target)
    {
        var number = holder.Purges.Of(TokenRange.All).Number;
        if (holder.Read(key) is not { } record)
        {
            if (holder.Held(key) is null) holder.Hints.Remove((key, target));
            return;
        }

        var recipient = target.Current;
        Send(holder, recipient, key, record, number, () =>
        {
            if (recipient.IsFormer || !recipient.IsOwner) return;
            if (holder.Held(key) is { } held && !held.Equals(record)) return;
            holder.Hints.Remove((key, target));
            if (!holder.IsOwner && holder.Hints.All(hint => hint.Key != key)) holder.Forget(key);
        }, isSentAgain: false);
    }

    /// <summary>Compares and repairs the replicas, as an anti-entropy exchange does.</summary>
    /// <returns>The number of keys that differed; -1 if the exchange was aborted.</returns>
    public async Task<int> ExchangeAsync(PurgeNode near, PurgeNode far)
    {
        var query = new LeafQuery(Range, [0], 0, LeafQuery.MaximumLimit);
        var theirs = await AskAsync(near, far, query).ConfigureAwait(false);
        if (theirs is not LeafEntries there || await near.Server.AskAsync(query, default).ConfigureAwait(false) is not LeafEntries here) return -1;
        var (wanted, offered) = EntryDifference.Of(there, here, until: null);
        try
        {
            var mending = new RecordRepair(near.Server, request => AskAsync(near, far, request), Range, ExchangeMode.Both, default);
            var equal = await mending.RepairAsync(wanted, offered).ConfigureAwait(false);
            return wanted.Union(offered).Count() - equal;
        }
        catch (RefusalException)
        {
            return -1;
        }
    }

    /// <summary>Sends a request between members. The request or the response may be lost.</summary>
    public Task<ReplicaReply> AskAsync(PurgeNode from, PurgeNode to, RepairRequest request)
    {
        if (from == to) return to.Server.AskAsync(request, default);
        var reply = new TaskCompletionSource<ReplicaReply>();
        Later(() =>
        {
            var isMisdirected = !to.IsOwner && request is LeafQuery or RecordQuery or RecordPush;
            if (!to.IsUp || to.IsFormer || from.IsFormer || isMisdirected || Chance(Loss)) Later(() => reply.TrySetResult(new ReplicaRefusal(RefusalReason.Unreachable, "the question was lost")));
            else _ = AnswerAsync();
        });
        return reply.Task;

        async Task AnswerAsync()
        {
            var answer = await to.Server.AskAsync(request, default).ConfigureAwait(false);
            if (answer is ReplicaRefusal { Reason: RefusalReason.StalePurge } refusal && request is not PurgeRequest) from.Purges.Adopt(TokenRange.All, refusal.PurgeNumber);
            Later(() => reply.TrySetResult(Chance(Loss) ? new ReplicaRefusal(RefusalReason.Expired, "the answer was lost") : answer));
        }
    }

    /// <summary>Sends a request to a node that may have left.</summary>
    private Task<ReplicaReply> SendAsync(PurgeNode from, ReplicaId member, ReplicaRequest request) =>
        Members.FirstOrDefault(node => node.Id == member) is { } to
            ? AskAsync(from, to, (RepairRequest)request)
            : Task.FromResult<ReplicaReply>(new ReplicaRefusal(RefusalReason.Unreachable, "it has left"));

    /// <summary>Sends the query of a survey.</summary>
    public Task<ReplicaReply> SurveyAsync(PurgeNode from, ReplicaId member, ReplicaRequest query)
    {
        var isSkipped = Bug == PurgeBug.AbsentMemberSurveyed && Members.Any(node => node.Id == member && !node.IsUp);
        return isSkipped ? Task.FromResult<ReplicaReply>(new HoldingsReport([])) : SendAsync(from, member, query);
    }

    /// <summary>Runs a purge on one replica until it ends or has failed several times.</summary>
    public Task<PurgeRun> PurgeAsync(PurgeNode by) => PurgeRun.ToEndAsync(run => StepAsync(by, run), NewId, Time);

    /// <summary>One step of a purge.</summary>
    public async Task<PurgeReport> StepAsync(PurgeNode by, PurgeRun run)
    {
        if (run.Phase == PurgePhase.Survey)
        {
            var isNeeded = by.Purges.Of(TokenRange.All).Pruned is not null || by.Keys.Select(by.Read).OfType<Record>().Any(record =>
                record.IsGone(Now) || by.Marks.IsToPrune(record) || Pruning.IsOvergrown(record, IsFormerMember));
            isNeeded |= by.Purges.Of(TokenRange.All).IsOpen || Owners.Any(HasMarks);
            return new PurgeReport(isNeeded ? PurgeOutcome.Done : PurgeOutcome.Nothing)
            {
                Number = by.Purges.Of(TokenRange.All).Number,
                RingDigest = RingDigest,
            };
        }

        if (by.IsFormer) return new PurgeReport(PurgeOutcome.Failed, "it is not a member");
        if (run.RingDigest != RingDigest) return new PurgeReport(PurgeOutcome.Overtaken, "members or owners have changed");
        var skipsComparison = Bug == PurgeBug.VectorsNotCompared || (Bug == PurgeBug.VectorsComparedLate && run.Phase == PurgePhase.Raise);
        var nodes = Members.ToDictionary(node => node.Id);
        var topology = new PurgeTopology
        {
            Range = Range,
            RingEpoch = 1,
            Term = Term,
            Owners = [.. Owners.Select(node => node.Id)],
            Others = Bug == PurgeBug.MemberNotAsked ? [] : [.. Others.Select(node => node.Id)],
            IsFormer = id => !nodes.ContainsKey(id),
            NameOf = id => nodes.GetValueOrDefault(id)?.Name ?? "a former member",
            IsLastWriteWins = _ => IsLastWriteWins,
        };
        var round = new PurgeRound(
            topology, run, by.Candidates,
            (member, request, _) => skipsComparison && request is EntryOffer
                ? Task.FromResult<ReplicaReply>(new EntriesWanted([]))
                : SendAsync(by, member, request),
            (neededAfter, cancellation) => by.Survey.RefreshAsync(topology, neededAfter, MinimumReportAge, () => [], cancellation));
        return await round.TakeStepAsync(by.Server.Purger!, default).ConfigureAwait(false);
    }

    /// <summary>Heals all faults, then checks the invariants. The owners return first, and try to purge without the other members.</summary>
    public void HealAndCheck()
    {
        (Loss, FreezeChance, MinimumReportAge) = (0, 0, 0);
        for (var round = 0; round < 9; round++)
        {
            foreach (var node in round < 2 ? Owners : Members) node.IsUp = true;
            if (round == 3) Thaw();
            Settle();
            Advance(1);
            foreach (var node in Members.Where(node => node.IsUp)) HandOffAll(node);
            Settle();
            foreach (var (near, far) in new[] { (A, B), (B, C), (C, B), (B, A), (C, A) }) Run(() => ExchangeAsync(near, far));
            Run(() => PurgeAsync(A));
        }

        Check();
    }

    /// <summary>Runs an operation to completion, interleaved with all pending messages.</summary>
    public T Run<T>(Func<Task<T>> begin)
    {
        SynchronizationContext.SetSynchronizationContext(null);
        var task = begin();
        for (var steps = 0; !task.IsCompleted; steps++)
        {
            if (steps > 100_000) throw new SimulationFault("Something does not end.");
            if (_waiting.Count > 0) Deliver();
            else foreach (var node in Members) node.Sync();
        }

        Settle();
        return task.GetAwaiter().GetResult();
    }

    private static bool HasMarks(PurgeNode node) => !node.Purges.MarksOf(TokenRange.All).Holders.IsEmpty;

    private void Check()
    {
        if (Owners.FirstOrDefault(HasMarks) is { } marking) throw new SimulationFault($"{marking} still has stray marks.");
        if (Others.FirstOrDefault(other => other.Keys.Any()) is { } holder)
            throw new SimulationFault($"{holder} still holds {string.Join(',', holder.Keys)}.");
        var visible = 0UL;
        foreach (var key in Owners.SelectMany(owner => owner.Keys).Distinct())
        {
            var records = Owners.Select(owner => owner.Read(key)).ToList();

            // Compare by hash, so that a value which only one replica has dropped does not count as a difference.
            var bytes = Encoding.UTF8.GetBytes(key);
            if (records.Any(record => record?.Hash(bytes) is not { } hash || hash != records[0]?.Hash(bytes))) throw new SimulationFault($"The owners of {key} differ: {string.Join(" / ", records)}.");
            if (records[0]!.IsGone(Now)) throw new SimulationFault($"{key} is deleted and stays: {records[0]}.");
            foreach (var version in records[0]!.Versions.Where(version => !version.IsDeletedAt(Time.GetUtcNow()))) visible |= 1UL << (int)(version.WriteId.Number - 1);
        }

        for (var i = 0; i < _writes.Count; i++)
        {
            var (write, isVisible) = (_writes[i], (visible & 1UL << i) != 0);
            var later = _writes.FindIndex(other => other.IsAcknowledged && (other.Saw & 1UL << i) != 0);
            if (isVisible && later >= 0) throw new SimulationFault($"The write {i} of {write.Key} came back: the write {later} had seen it.");
            var isDue = write is { IsAcknowledged: true, IsDelete: false } && !(write.ExpiresAt <= Now);
            if (isDue && !isVisible && !_writes.Any(other => (other.MayHide & 1UL << i) != 0)) throw new SimulationFault($"The write {i} of {write.Key} was acknowledged and is lost.");
        }
    }

    /// <summary>Sends a record to a member. If it is rejected and the sender is waiting for it, the sender rereads it.</summary>
    private void Send(
        PurgeNode from, PurgeNode to, string key, Record record, ulong purgeNumber, Action acknowledged, bool isSentAgain, PurgeNode? hintFor = null)
    {
        // A process's in-flight work ends with the process.
        var starts = from.Starts;
        var ringEpoch = from.LastRingEpoch ?? _ringEpoch;
        if (hintFor is not null && Chance(FreezeChance)) _frozen.Add(Dispatch);
        else Dispatch();

        void Dispatch()
        {
            if (hintFor is not null && (from.Starts != starts || !TryMarkFallback(from, to, purgeNumber))) return;
            Post(() =>
            {
                // Like the ring fence, reject the records that were routed before the owners changed, and stray copies of earlier terms.
                if (ringEpoch < _ownersChangedIn || (hintFor is not null && ringEpoch < _termBeganIn)) return;
                Arrive(from, to, key, record, purgeNumber, acknowledged, () => isSentAgain && from.Starts == starts, hintFor);
            });
        }
    }

    /// <summary>Does what a <see cref="MarkHolderRequest"/> does. Returns false if the record must not be sent.</summary>
    private bool TryMarkFallback(PurgeNode from, PurgeNode to, ulong purgeNumber)
    {
        if (Bug != PurgeBug.FallbackNotMarked) from.Purges.Mark(default, new StrayMark(to.Id, purgeNumber));
        return purgeNumber >= from.Purges.NumberOf(default) || Bug == PurgeBug.StaleRecordSent;
    }

    private void Arrive(
        PurgeNode from, PurgeNode to, string key, Record record, ulong purgeNumber, Action acknowledged, Func<bool> isSentAgain, PurgeNode? hintFor)
    {
        if (to.IsFormer) return;
        if (hintFor is not null && to.IsUp) to.Hints.Add((key, hintFor));
        if (!to.IsUp || to.Take(key, record, purgeNumber, () => Later(acknowledged)) is not { } refusal) return;
        // The members have closed their lanes to a former member, so it learns no purge numbers. What it sent can still arrive.
        if (from.IsFormer) return;
        from.Purges.Adopt(TokenRange.All, refusal.PurgeNumber);
        if (!isSentAgain()) return;
        from.Sync();
        if (from.Read(key) is { } held) Send(from, to, key, held, from.Purges.Of(TokenRange.All).Number, acknowledged, isSentAgain: true, hintFor);
    }

    private ulong MaskOf(Record? record) => record?.Siblings.Aggregate(0UL, (mask, sibling) => mask | _masks.GetValueOrDefault(sibling.WriteId)) ?? 0;

    private ulong MaskOfAll(string key, Func<Write, bool> matches) => _writes.Index()
        .Where(write => write.Item.Key == key && matches(write.Item)).Aggregate(0UL, (mask, write) => mask | 1UL << write.Index);

    public ulong NewId() => (ulong)_random.NextInt64(1, long.MaxValue);

    private sealed record Write(string Key, bool IsDelete, ulong Saw, long? ExpiresAt)
    {
        public HashSet<PurgeNode> Acknowledgers { get; } = [];

        public bool IsAcknowledged { get; set; }

        /// <summary>The writes that need not be visible after this one.</summary>
        public ulong MayHide { get; init; }
    }
}
