using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A request that a client sent to one node, with the attempts and the response that it produced.</summary>
internal sealed class Call
{
    public required ClientRequest Request { get; init; }

    /// <summary>The write, or null for a read.</summary>
    public ClientWrite? Write { get; init; }

    /// <summary>The writes that the client's context covers. Empty without a context.</summary>
    public DotSet Floor { get; init; }

    /// <summary>True if the context belongs to another key or is malformed.</summary>
    public bool HasWrongContext { get; init; }

    public string Key => Encoding.UTF8.GetString(Request.Key.Span);

    public List<Attempt> Attempts { get; } = [];

    public ClientReply? Reply { get; set; }

    /// <summary>True if the request was sent while no faults were being injected.</summary>
    public bool IsOfQuietDay { get; set; }

    /// <summary>True once the client was told that nothing was written.</summary>
    public bool IsRefused => Reply is RequestFailure and not RequestTimeout;

    public override string ToString() => $"{Request.GetType().Name} {Key}{(Write is null ? "" : $" ({Write})")}";
}

/// <summary>One coordinator's execution of a call.</summary>
internal sealed class Attempt
{
    public Attempt(Call call, ClientRequest request, SimNode node)
    {
        Call = call;
        Request = request;
        Node = node;
        RingEpoch = node.Ring.Epoch;
    }

    public Call Call { get; }

    public ClientRequest Request { get; }

    public SimNode Node { get; }

    /// <summary>The coordinator's current ring.</summary>
    public Ring Ring => Node.Ring;

    /// <summary>Incremented when the attempt starts or restarts a step. Responses to earlier steps are ignored.</summary>
    public int Turn { get; set; }

    /// <summary>
    /// The ring epoch at which the current step began. This is not always the newest epoch, because a merged partition inherits the change
    /// epoch of the partition that it was merged with.
    /// </summary>
    public long RingEpoch { get; set; }

    public int Partition => Ring.PartitionOf(Simulation.TokenOf(Call.Key));

    /// <summary>The nodes that responded to its reads and the writes that each knew; null for a node without a record.</summary>
    public Dictionary<SimNode, DotSet?> Answers { get; } = [];

    /// <summary>The nodes whose write acknowledgments the coordinator has received.</summary>
    public HashSet<SimNode> Acknowledged { get; } = [];

    /// <summary>The nodes that held versions that this write had not seen, and all writes that each knew.</summary>
    public Dictionary<SimNode, DotSet?> Unseen { get; } = [];

    /// <summary>The writes that it must see if only owners respond.</summary>
    public DotSet Promised { get; set; }

    /// <summary>The writes that were acknowledged before it began.</summary>
    public IReadOnlyDictionary<LevelPromise, DotSet> Before { get; set; } = new Dictionary<LevelPromise, DotSet>();

    /// <summary>The writes that it must supersede, because they were acknowledged before the client first sent it.</summary>
    public DotSet Older { get; set; }

    /// <summary>The writes that it had seen when it requested a dot.</summary>
    public DotSet Past { get; set; }

    /// <summary>True once it has requested a dot. Later read responses are ignored.</summary>
    public bool HasAskedForDot { get; set; }

    /// <summary>The request number of its latest dot request.</summary>
    public ulong? DotRequestNumber { get; set; }

    /// <summary>The latest record that the local replica created for it, or null.</summary>
    public Record? Record { get; set; }

    /// <summary>The causal history of that record, or null.</summary>
    public DotSet? Made { get; set; }

    /// <summary>True if its latest dot request found that the write had already taken effect.</summary>
    public bool IsRepeat { get; set; }

    public bool IsFinished { get; set; }

    /// <summary>The union of the writes in all read responses.</summary>
    public DotSet Read => Answers.Values.Aggregate(DotSet.Empty, (all, some) => all.Union(some ?? DotSet.Empty));

    /// <summary>Records that a node held versions that this write had not seen.</summary>
    public void Meets(SimNode at, DotSet? known) => Unseen[at] = Unseen.GetValueOrDefault(at) is { } before ? before.Union(known ?? DotSet.Empty) : known;

    public override string ToString() => $"{Call} at {Node}";
}
