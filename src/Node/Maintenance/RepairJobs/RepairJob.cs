using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Two owners to be compared by an exchange.</summary>
/// <param name="Source">The owner that runs the exchange.</param>
/// <param name="Target">Its peer.</param>
internal readonly record struct RepairPair(ReplicaId Source, ReplicaId Target);

/// <summary>The reason for a round. The numeric values are persisted.</summary>
internal enum RepairRoundKind
{
    /// <summary>A scheduled or requested round: all owners are compared until they are found equal.</summary>
    Full = 0,

    /// <summary>Compares a node that has collapsed its hints into a range with the target of those hints.</summary>
    HintedRange = 1,
}

/// <summary>A round in the repair of a partition.</summary>
/// <param name="Number">The round's number; a partition's rounds are counted from 1.</param>
/// <param name="Kind">The reason for the round.</param>
/// <param name="StartedAt">Unix milliseconds.</param>
internal sealed record RepairRound(long Number, RepairRoundKind Kind, long StartedAt)
{
    /// <summary>Unix milliseconds; 0 while the round is in progress.</summary>
    public long EndedAt { get; init; }

    /// <summary>How the round ended: equal if its last exchanges found no difference.</summary>
    public ExchangeOutcome Outcome { get; init; }

    /// <summary>Exchanges so far.</summary>
    public int Exchanges { get; init; }

    /// <summary>Keys that differed, counted once for each pair of owners.</summary>
    public long Differences { get; init; }

    /// <summary>Bytes that the exchanges sent and received.</summary>
    public long Bytes { get; init; }
}

/// <summary>
/// The persistent state of one partition's repair job: the current round, pending work and history. Immutable and pure; the caller supplies
/// the time, owners and reports.
/// </summary>
/// <remarks>
/// <para>A full round makes passes over the owner list, alternating direction, and compares each owner with the next, so that every owner's
/// data reaches all others. It ends when a pass finds no difference, or after <see cref="MaximumPasses"/>, because continuous writes may
/// keep producing differences. Hint ranges take priority over full rounds.</para>
/// <para>Correctness does not depend on this state. If two jobs run the same round, or a round restarts because its state was lost, they
/// merely compare owners that are already in sync.</para>
/// </remarks>
internal sealed record RepairJob(int Partition) : IRepairMessage
{
    /// <summary>The maximum number of passes over the owner list in one round.</summary>
    public const int MaximumPasses = 4;

    /// <summary>How many finished rounds are kept.</summary>
    public const int MaximumHistory = 20;

    /// <summary>The maximum number of pending hint ranges, one per node pair. Beyond this, a full round is requested instead.</summary>
    public const int MaximumHintedRanges = 32;

    /// <summary>True while an operator has paused the job.</summary>
    public bool IsPaused { get; init; }

    /// <summary>True if a full round was requested.</summary>
    public bool IsRequested { get; init; }

    /// <summary>The round in progress, or null. Pausing preserves it.</summary>
    public RepairRound? Current { get; init; }

    /// <summary>The owners that the current round compares.</summary>
    public ImmutableArray<ReplicaId> Owners { get; init; } = [];

    /// <summary>The pairs that remain to be compared in this pass, in order.</summary>
    public ImmutableArray<RepairPair> Left { get; init; } = [];

    /// <summary>The number of the current pass, from 1.</summary>
    public int Pass { get; init; }

    /// <summary>Keys that differed in this pass.</summary>
    public long PassDifferences { get; init; }

    /// <summary>The holder and target of each pending hint range, oldest first.</summary>
    public ImmutableArray<RepairPair> HintedRanges { get; init; } = [];

    /// <summary>When the last full round ended, Unix milliseconds; 0 for never.</summary>
    public long LastFullRoundAt { get; init; }

    /// <summary>When a full round last ended with all owners equal, Unix milliseconds; 0 for never.</summary>
    public long LastEqualRoundAt { get; init; }

    /// <summary>The latest rounds that ended, the oldest first.</summary>
    public ImmutableArray<RepairRound> History { get; init; } = [];

    /// <summary>True from the end of a full round until its purge begins.</summary>
    public bool IsPurgeDue { get; init; }

    /// <summary>The purge in progress, or null. No round starts during a purge.</summary>
    public PurgeRun? Purge { get; init; }

    /// <summary>The last purge that ended; null if there was none.</summary>
    public PurgeRun? LastPurge { get; init; }

    /// <summary>Rounds begun so far.</summary>
    public long Rounds { get; init; }

    /// <summary>True if there is something to do now.</summary>
    /// <param name="now">Unix milliseconds.</param>
    /// <param name="interval">Milliseconds between full rounds.</param>
    public bool IsDue(long now, long interval) =>
        !IsPaused && (Current is not null || Purge is not null || IsPurgeDue || IsRequested || !HintedRanges.IsEmpty
            || now - LastFullRoundAt >= interval);

    /// <summary>
    /// The scheduling priority; lower values go first. Hint ranges come first, then requested or started work, then the partition whose
    /// last full round is oldest.
    /// </summary>
    public long Urgency =>
        !HintedRanges.IsEmpty ? -2 : IsRequested || IsPurgeDue || Current is not null || Purge is not null ? -1 : LastFullRoundAt;

    /// <summary>Applies a command from an operator, or from a node that has created a hint range.</summary>
    public RepairJob Paused() => this with { IsPaused = true };

    /// <inheritdoc cref="Paused"/>
    public RepairJob Resumed() => this with { IsPaused = false };

    /// <inheritdoc cref="Paused"/>
    public RepairJob Requested() => this with { IsRequested = true };

    /// <inheritdoc cref="Paused"/>
    public RepairJob Hinted(RepairPair range) =>
        HintedRanges.Contains(range) ? this
        : HintedRanges.Length == MaximumHintedRanges ? Requested()
        : this with { HintedRanges = HintedRanges.Add(range) };

    /// <summary>Begins the round that is due, or continues the current one. A full round starts again if the owners have changed.</summary>
    /// <param name="owners">The partition's owners, in their order.</param>
    /// <param name="now">Unix milliseconds.</param>
    public RepairJob Begun(ImmutableArray<ReplicaId> owners, long now)
    {
        if (Current is { Kind: RepairRoundKind.Full } && !Owners.SequenceEqual(owners))
            return Ended(ExchangeOutcome.Failed, now).Begun(owners, now);
        if (Current is not null) return this;
        var begun = this with { Rounds = Rounds + 1, Pass = 1, PassDifferences = 0 };
        if (!HintedRanges.IsEmpty)
        {
            var round = new RepairRound(begun.Rounds, RepairRoundKind.HintedRange, now);
            return begun with { Current = round, Owners = [], Left = [HintedRanges[0]] };
        }

        begun = begun with
        {
            Current = new RepairRound(begun.Rounds, RepairRoundKind.Full, now),
            Owners = owners,
            Left = PairsAlong(owners),
            IsRequested = false,
        };
        // A single owner has nothing to compare with.
        return begun.Left.IsEmpty ? begun.Ended(ExchangeOutcome.Equal, now) : begun;
    }

    /// <summary>Begins a purge, or continues the current one.</summary>
    /// <param name="id">A random ID for a new purge.</param>
    /// <param name="now">Unix milliseconds.</param>
    public RepairJob PurgeBegun(ulong id, long now) => Purge is not null
        ? this
        : this with { IsPurgeDue = false, Purge = new PurgeRun((LastPurge?.Number ?? 0) + 1, id, PurgePhase.Survey, now) };

    /// <summary>A step of the purge has ended. An outdated report changes nothing.</summary>
    /// <param name="run">The purge as it was when the step began.</param>
    /// <param name="report">The result of the step.</param>
    /// <param name="nextId">A random ID, in case the purge must choose another number.</param>
    /// <param name="now">Unix milliseconds.</param>
    public RepairJob PurgeStepped(PurgeRun run, PurgeReport report, ulong nextId, long now)
    {
        if (Purge is null || Purge != run) return this;
        var next = Purge.Stepped(report, nextId, now);
        if (next.Phase != PurgePhase.Ended) return this with { Purge = next };
        // A purge that found nothing to do did not raise the purge number.
        if (report.Outcome == PurgeOutcome.Nothing) next = next with { Number = next.Number - 1 };
        return this with { Purge = null, LastPurge = next };
    }

    /// <summary>Ends a purge whose completion did not reach every member. The next purge will notify them.</summary>
    public RepairJob PurgeLeftOpen(long now) => this with { Purge = null, LastPurge = Purge?.Over(now) ?? LastPurge };

    /// <summary>Records a finished exchange. A report for any pair but the next one is stale and is ignored.</summary>
    /// <param name="pair">The owners that were compared.</param>
    /// <param name="report">The result. After a failure the pair stays and is tried again.</param>
    /// <param name="now">Unix milliseconds.</param>
    public RepairJob Compared(RepairPair pair, ExchangeReport report, long now)
    {
        if (Current is null || Left.IsEmpty || Left[0] != pair || report.Outcome == ExchangeOutcome.Failed) return this;
        var next = this with
        {
            Left = Left.RemoveAt(0),
            PassDifferences = PassDifferences + report.Differences,
            Current = Current with
            {
                Exchanges = Current.Exchanges + 1,
                Differences = Current.Differences + report.Differences,
                Bytes = Current.Bytes + report.BytesSent + report.BytesReceived,
            },
        };
        if (!next.Left.IsEmpty) return next;
        if (next.Current.Kind == RepairRoundKind.HintedRange)
            return (next with { HintedRanges = HintedRanges.Remove(pair) }).Ended(report.Outcome, now);
        if (next.PassDifferences == 0) return next.Ended(ExchangeOutcome.Equal, now);
        if (next.Pass == MaximumPasses) return next.Ended(ExchangeOutcome.Mended, now);
        var pairs = PairsAlong(next.Pass % 2 == 1 ? [.. Owners.Reverse()] : Owners);
        return next with { Pass = next.Pass + 1, PassDifferences = 0, Left = pairs };
    }

    /// <summary>Abandons a hint range that cannot be compared, for example because its node has left, and requests a full round.</summary>
    public RepairJob AbandonRange(long now) => Current is { Kind: RepairRoundKind.HintedRange }
        ? (this with { HintedRanges = HintedRanges.RemoveAt(0), IsRequested = true }).Ended(ExchangeOutcome.Failed, now)
        : this;

    private RepairJob Ended(ExchangeOutcome outcome, long now)
    {
        var isFull = Current!.Kind == RepairRoundKind.Full && outcome != ExchangeOutcome.Failed;
        var history = History.Add(Current with { EndedAt = now, Outcome = outcome });
        return this with
        {
            Current = null,
            Owners = [],
            Left = [],
            Pass = 0,
            PassDifferences = 0,
            LastFullRoundAt = isFull ? now : LastFullRoundAt,
            // Purge even if ongoing writes kept the owners from ever matching. A purge removes only records that appear in all of its own
            // lists, which are built after all members have raised the purge number.
            IsPurgeDue = IsPurgeDue || isFull,
            LastEqualRoundAt = isFull && outcome == ExchangeOutcome.Equal ? now : LastEqualRoundAt,
            History = history.Length > MaximumHistory ? history.RemoveAt(0) : history,
        };
    }

    private static ImmutableArray<RepairPair> PairsAlong(ImmutableArray<ReplicaId> owners) =>
        [.. owners.Zip(owners.Skip(1), (source, target) => new RepairPair(source, target))];
}
