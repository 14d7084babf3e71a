using System.Collections.Immutable;
using Akka.Actor;

namespace AkkaKv.Node;

/// <summary>
/// The state and controls behind the admin API: ring changes, partition moves, anti-entropy and repair jobs. The nullable properties refer
/// to the current actor system and are null until the first one has started.
/// </summary>
/// <param name="time">The clock.</param>
internal sealed class Administration(TimeProvider time)
{
    private readonly FindingLog _findings = new(time);

    /// <summary>The current actor system.</summary>
    public ActorSystem? System { get; set; }

    /// <summary>The ring changes that are staged on this node but not yet committed.</summary>
    public StagedEdits Staged { get; } = new();

    /// <summary>Proposes ring changes.</summary>
    public RingChanges? Changes { get; set; }

    /// <summary>This node's progress on partition moves.</summary>
    public NodeMoves? Moves { get; set; }

    /// <summary>The latest exchange of each partition, and the totals of all exchanges.</summary>
    public RepairLog Repairs { get; } = new(time);

    /// <summary>Returns the current findings.</summary>
    /// <param name="view">The node's view of the cluster; null if it has no ring yet.</param>
    public ImmutableArray<Finding> CurrentFindings(ClusterView? view) => _findings.Take(view is null ? [] : Findings.Of(view));

    /// <summary>Forwards each <see cref="RepairOrder"/> to its job.</summary>
    public IActorRef? RepairJobs { get; set; }

    /// <summary>Why this node's latest automatic purge of some partition did not finish, as a clause; null if all did.</summary>
    public string? PurgeFailure { get; set; }

    /// <summary>Starts and monitors forced compactions.</summary>
    public ClusterCompaction? Compaction { get; set; }

    /// <summary>Runs the steps of a restore from a backup.</summary>
    public RestoreCoordinator? Restores { get; set; }

    /// <summary>Reads a key from every replica.</summary>
    public KeyExplainer? Explainer { get; set; }

    /// <summary>Exports token ranges for backups.</summary>
    public RangeExport? Export { get; set; }

    /// <summary>The latest successful backup.</summary>
    public LastBackup? LastBackup { get; set; }

    /// <summary>Collects status reports from the members.</summary>
    public MemberReports? Reports { get; set; }

    /// <summary>The node's best guess at its URL for browsers; null if its HTTP routes are mapped into another host.</summary>
    public Uri? HttpAddress { get; set; }

    /// <summary>Hands off rows of partitions that this node does not own. Read only by tests.</summary>
    public StrayCopies? Copies { get; set; }

    /// <summary>A test hook that replaces the exchanges of repair jobs. Null in production.</summary>
    public IPartitionExchange? OtherExchange { get; set; }
}
