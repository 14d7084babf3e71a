using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A request as a client sent it to one node, and what that node's router made of it.</summary>
internal sealed class Call
{
    public required ClientRequest Request { get; init; }

    /// <summary>The write, if it is one.</summary>
    public ClientWrite? Write { get; init; }

    /// <summary>What the client has seen, where it sent a context.</summary>
    public DotSet Floor { get; init; }

    /// <summary>The context is of another key, or nobody's.</summary>
    public bool HasWrongContext { get; init; }

    public string Key => Encoding.UTF8.GetString(Request.Key.Span);

    public List<Attempt> Attempts { get; } = [];

    public ClientReply? Reply { get; set; }

    /// <summary>True if it was sent when nothing went wrong any more, or ever.</summary>
    public bool IsOfQuietDay { get; set; }

    /// <summary>True once the client was told that nothing was written.</summary>
    public bool IsRefused => Reply is RequestFailure and not RequestTimeout;

    public override string ToString() => $"{Request.GetType().Name} {Key}{(Write is null ? "" : $" ({Write})")}";
}

/// <summary>A call in the hands of one coordinator.</summary>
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

    /// <summary>The ring that its coordinator goes by.</summary>
    public Ring Ring => Node.Ring;

    /// <summary>How often it has begun a step again because the owners had changed: what was asked before is not listened to.</summary>
    public int Turn { get; set; }

    /// <summary>
    /// The ring by which it began the step that it is at. Not the newest: a partition that is one with another since says it changed when that one did.
    /// </summary>
    public long RingEpoch { get; set; }

    public int Partition => Ring.PartitionOf(Simulation.TokenOf(Call.Key));

    /// <summary>Who answered its reads, and what each knew; null for one that has no copy.</summary>
    public Dictionary<SimNode, DotSet?> Answers { get; } = [];

    /// <summary>Who has acknowledged its write, as its coordinator knows.</summary>
    public HashSet<SimNode> Acknowledged { get; } = [];

    /// <summary>Who got its write and held what that had not seen, and all that each knew.</summary>
    public Dictionary<SimNode, DotSet?> Unseen { get; } = [];

    /// <summary>What must be seen by it, if only owners answer.</summary>
    public DotSet Promised { get; set; }

    /// <summary>What had been acknowledged when it began.</summary>
    public IReadOnlyDictionary<LevelPromise, DotSet> Before { get; set; } = new Dictionary<LevelPromise, DotSet>();

    /// <summary>What was acknowledged before its write began, and so must be superseded by it.</summary>
    public DotSet Older { get; set; }

    /// <summary>What its writer has seen, from the moment the replica was asked for a dot.</summary>
    public DotSet Past { get; set; }

    /// <summary>True from then on: what is read later does not count.</summary>
    public bool HasAskedForDot { get; set; }

    /// <summary>The question by which it asked for a dot last.</summary>
    public ulong? DotRequestNumber { get; set; }

    /// <summary>The record that its own replica made for it last; null before.</summary>
    public Record? Record { get; set; }

    /// <summary>What that record knew; null before.</summary>
    public DotSet? Made { get; set; }

    public bool IsFinished { get; set; }

    /// <summary>What the answers together know.</summary>
    public DotSet Read => Answers.Values.Aggregate(DotSet.Empty, (all, some) => all.Union(some ?? DotSet.Empty));

    /// <summary>Its write has met there what it had not seen.</summary>
    public void Meets(SimNode at, DotSet? known) => Unseen[at] = Unseen.GetValueOrDefault(at) is { } before ? before.Union(known ?? DotSet.Empty) : known;

    public override string ToString() => $"{Call} at {Node}";
}
