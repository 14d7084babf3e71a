namespace AkkaKv.Protocol;

/// <summary>Finds the updates of a record that were applied under several dots, by replicas that had not seen each other.</summary>
/// <remarks>A put drops the <see cref="RecentWrites"/> of a value, but <see cref="UpdateMarks"/> name the retries.</remarks>
internal sealed class DuplicateAttempts
{
    private readonly Dictionary<Dot, Dot[]> _copies = [];

    public DuplicateAttempts(Record record, IEnumerable<RecentWrite> writes)
    {
        var attempts = writes.Select(write => (write.Key, write.Dot)).Concat(UpdateMarks.In(record)).Distinct();
        foreach (var same in attempts.GroupBy(attempt => attempt.Key, attempt => attempt.Dot))
        {
            Dot[] dots = [.. same.Order()];
            if (dots.Length == 1) continue;
            foreach (var dot in dots) _copies[dot] = dots;
        }
    }

    /// <summary>The dots of all attempts of the update with this dot, in order; empty if it had only one.</summary>
    public Dot[] CopiesOf(Dot dot) => _copies.GetValueOrDefault(dot, []);

    public bool AreSameUpdate(Dot left, Dot right) => left == right || CopiesOf(left).Contains(right);

    /// <summary>True if a vector has seen any attempt of the update with this dot.</summary>
    public bool HasSeen(VersionVector vector, Dot dot, Lineage lineage)
    {
        foreach (var copy in CopiesOf(dot))
        {
            if (lineage.HasSeen(vector, copy)) return true;
        }

        return lineage.HasSeen(vector, dot);
    }
}
