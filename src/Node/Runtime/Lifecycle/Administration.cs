using System.Collections.Immutable;
using Akka.Actor;

namespace AkkaKv.Node;

/// <summary>
/// What operators see and control beside the requests: changes of the ring, moves, exchanges, repair jobs. The properties that may be null lead into
/// the current actor system, and are null until the first one has started.
/// </summary>
/// <param name="time">The clock.</param>
internal sealed class Administration(TimeProvider time)
{
    /// <summary>Since when each finding holds.</summary>
    private readonly FindingLog _findings = new(time);

    /// <summary>The current actor system.</summary>
    public ActorSystem? System { get; set; }

    /// <summary>The changes of the ring that were staged on this node and are not committed yet.</summary>
    public StagedEdits Staged { get; } = new();

    /// <summary>Proposes changes of the ring.</summary>
    public RingChanges? Changes { get; set; }

    /// <summary>This node's progress with the partitions that move.</summary>
    public NodeMoves? Moves { get; set; }

    /// <summary>The latest exchange of each partition, and the totals of all exchanges.</summary>
    public RepairLog Repairs { get; } = new(time);

    /// <summary>What an operator should know now.</summary>
    /// <param name="view">What the node sees; null while it has no ring.</param>
    public ImmutableArray<Finding> LookForFindings(ClusterView? view) => _findings.Take(view is null ? [] : Findings.Of(view));

    /// <summary>The shard region of the repair jobs.</summary>
    public IActorRef? RepairJobs { get; set; }

    /// <summary>Asks every replica of a key what it holds.</summary>
    public KeyExplainer? Explainer { get; set; }

    /// <summary>Asks the members what they say of themselves.</summary>
    public MemberReports? Reports { get; set; }

    /// <summary>Where browsers find this node, as far as it knows; null if its HTTP routes are part of another host.</summary>
    public Uri? HttpAddress { get; set; }

    /// <summary>Hands over the rows that this node holds of partitions that it does not own. Read by tests only.</summary>
    public StrayCopies? Copies { get; set; }

    /// <summary>For tests: runs the exchanges of repair jobs. Null outside of tests.</summary>
    public IPartitionExchange? OtherExchange { get; set; }
}
