using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The edits that were staged at this node and are not committed yet. Thread-safe.</summary>
internal sealed class StagedEdits
{
    private readonly Lock _gate = new();
    private readonly List<RingEdit> _edits = [];

    /// <summary>The edits, in the order in which they were staged.</summary>
    public IReadOnlyList<RingEdit> All
    {
        get
        {
            lock (_gate) return [.. _edits];
        }
    }

    /// <summary>Plans staged edits. They were valid when they were staged, so a failure means that the ring has changed since.</summary>
    public static RingPlan Plan(RingDocument ring, IReadOnlyCollection<RingEdit> staged)
    {
        try
        {
            return RingPlan.Of(ring, staged);
        }
        catch (RingChangeException refusal)
        {
            throw new RingChangeException(
                $"{refusal.Message} The ring has changed since changes were staged on this node. "
                + "To discard them, run 'akkakv cluster clear'.");
        }
    }

    /// <summary>Stages an edit. Throws <see cref="RingChangeException"/> if it conflicts with the ring or with earlier edits.</summary>
    public void Add(RingDocument ring, RingEdit edit, NodeFeatures features)
    {
        lock (_gate)
        {
            features.Check(ring, RingPlan.Of(ring, [.. _edits, edit]).After);
            _edits.Add(edit);
        }
    }

    /// <summary>Removes one edit. Throws <see cref="RingChangeException"/> if a later one needs it.</summary>
    public void TakeBack(RingDocument ring, RingEdit edit)
    {
        lock (_gate)
        {
            List<RingEdit> rest = [.. _edits];
            rest.Remove(edit);
            _ = RingPlan.Of(ring, rest);
            _edits.Remove(edit);
        }
    }

    /// <summary>Removes edits that were committed or canceled.</summary>
    public void Remove(IEnumerable<RingEdit> edits)
    {
        lock (_gate)
        {
            foreach (var edit in edits) _edits.Remove(edit);
        }
    }
}
