namespace AkkaKv.Node;

/// <summary>
/// The ring's W and R, scaled for owner lists whose length differs from N. Such lists exist while there are too few nodes and while the
/// replica count is changing.
/// </summary>
/// <remarks>
/// Majorities stay majorities. Other quorums keep their size, capped at the list length. If the ring has W + R > N, each extra owner in a
/// longer list raises the quorum by one. W + R > N then holds for every list, and reads also overlap writes made under the previous replica
/// count (<see cref="MayFollow"/>).
/// </remarks>
/// <param name="Replicas">The largest N of any data center.</param>
/// <param name="Write">W for a list of N owners.</param>
/// <param name="Read">R for a list of N owners.</param>
internal readonly record struct DefaultQuorums(int Replicas, int Write, int Read)
{
    private bool IsStrict => Write + Read > Replicas;

    private bool AreMajorities => Write == Read && Write == Majority(Replicas);

    /// <summary>Scales W or R for an owner list.</summary>
    public int Of(int quorum, int owners) =>
        AreMajorities && quorum == Write ? Majority(owners)
        : owners <= Replicas || !IsStrict ? Math.Min(quorum, owners)
        : Math.Min(owners, quorum + owners - Replicas);

    /// <summary>The greater of W and R for an owner list.</summary>
    public int MostOf(int owners) => Math.Max(Of(Write, owners), Of(Read, owners));

    /// <summary>The quorums that give the same guarantees for a different N.</summary>
    public DefaultQuorums For(int replicas)
    {
        if (AreMajorities) return new DefaultQuorums(replicas, Majority(replicas), Majority(replicas));
        var write = Write == Replicas ? replicas : Math.Min(Write, replicas);
        var read = Read == Replicas ? replicas : Math.Min(Read, replicas);
        return new DefaultQuorums(replicas, write, IsStrict ? Math.Max(read, replicas - write + 1) : read);
    }

    /// <summary>
    /// True if these quorums can safely replace the previous ones while the lists keep their length: reads under either overlap writes
    /// under the other. This always holds when N changes by one.
    /// </summary>
    public bool MayFollow(DefaultQuorums before, int owners)
    {
        if (!before.IsStrict) return true;
        var (oldWrite, oldRead) = (before.Of(before.Write, owners), before.Of(before.Read, owners));
        return Math.Min(oldWrite, Of(Write, owners)) + Of(Read, owners) > owners && Of(Write, owners) + oldRead > owners;
    }

    /// <summary>
    /// True if the remaining owners of a shrinking list must first stream from the others, because an acknowledged write could otherwise
    /// remain on too few of them. Majorities still intersect if just one of several owners leaves.
    /// </summary>
    public bool MustGather(int before, int after) => after < before && IsStrict
        && (after == 1 || before - after > 1 || (!AreMajorities && Math.Min(Write, Of(Write, before)) - 1 + Of(Read, after) <= after));

    private static int Majority(int owners) => owners / 2 + 1;
}
