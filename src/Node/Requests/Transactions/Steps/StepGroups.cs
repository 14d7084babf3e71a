using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Divides the steps of a phase into groups that can each travel as one <see cref="StepVector"/>. Pure.</summary>
internal static class StepGroups
{
    /// <summary>A group is closed at this size, so that lanes need not send it in chunks.</summary>
    private const int FullBytes = 12 * 1024;

    /// <summary>The approximate size of a step without its key and value.</summary>
    private const int OverheadBytes = 64;

    /// <summary>Returns the indexes of each group's steps, in order. Two consecutive steps of one key are in the same group.</summary>
    /// <param name="steps">The steps.</param>
    /// <param name="ring">Determines the first owner of each key.</param>
    /// <param name="loops">This node's event loops. Other nodes usually have as many.</param>
    public static List<List<int>> Of(IReadOnlyList<WriteRequest> steps, Ring ring, IEventLoops loops)
    {
        List<List<int>> groups = [];
        Dictionary<(ReplicaId Owner, int Loop), OpenGroup> open = [];
        for (var index = 0; index < steps.Count; index++)
        {
            var key = steps[index].Key.Span;
            var token = Token.Of(key);
            var coordinator = (Routing.FirstOwnerOf(ring, token), loops.LoopOf(token));
            var continuesKey = index > 0 && key.SequenceEqual(steps[index - 1].Key.Span);
            if (!open.TryGetValue(coordinator, out var group) || (group.IsFull && !continuesKey))
            {
                group = new OpenGroup();
                open[coordinator] = group;
                groups.Add(group.Indexes);
            }

            group.Indexes.Add(index);
            group.Bytes += OverheadBytes + key.Length + ((steps[index] as StageIntent)?.Intent.Value?.Bytes.Length ?? 0);
            Invariant.Assert(group.Indexes.Count <= StepVector.MaximumSteps);
        }

        return groups;
    }

    private sealed class OpenGroup
    {
        public List<int> Indexes { get; } = [];

        public int Bytes { get; set; }

        /// <summary>Leaves room for the second step of a key.</summary>
        public bool IsFull => Bytes >= FullBytes || Indexes.Count >= StepVector.MaximumSteps - 1;
    }
}
