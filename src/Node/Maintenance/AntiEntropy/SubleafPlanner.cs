namespace AkkaKv.Node;

/// <summary>Keeps the <see cref="SubleafPlan"/> of a node's stores up to date. Allows one caller at a time.</summary>
internal sealed class SubleafPlanner(NodeContext node, NodeDisk disk)
{
    /// <summary>The inputs of the current plan. The size counts in steps of 9%, because a plan visits every partition.</summary>
    private (long RingEpoch, int SizeStep)? _planned;

    public void Update()
    {
        if (node.Ring is not { } ring) return;
        var tableBytes = disk.Reserve.MeasuredTableBytes;
        var inputs = (ring.Epoch, (int)(8 * Math.Log2(tableBytes + 1.0)));
        if (_planned == inputs) return;
        _planned = inputs;

        // Building subleaves reads all rows, so a node that has them keeps them when its data shrinks.
        var limitBytes = disk.Leaves.Any(leaves => leaves.SubleafCount > 0) ? 0 : node.Settings.Repair.LeafLimitBytes;
        var plan = disk.Memory.KeepsSubleaves
            ? SubleafPlan.Of(disk.Leaves[0].Shape, ring, node.Self, tableBytes, limitBytes)
            : SubleafPlan.None;
        foreach (var leaves in disk.Leaves) leaves.Use(plan);
    }
}
