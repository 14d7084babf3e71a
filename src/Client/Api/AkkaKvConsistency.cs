using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>
/// The consistency levels: how many replicas must sync a write, or respond to a read, before the request succeeds. A number,
/// <see cref="One"/> and the default refer to the coordinator's data center.
/// </summary>
public static class AkkaKvConsistency
{
    /// <inheritdoc cref="Consistency.Default"/>
    public static Consistency Default => Consistency.Default;

    /// <inheritdoc cref="Consistency.One"/>
    public static Consistency One => Consistency.One;

    /// <inheritdoc cref="Consistency.Quorum"/>
    public static Consistency Quorum => Consistency.Quorum;

    /// <inheritdoc cref="Consistency.All"/>
    public static Consistency All => Consistency.All;

    /// <inheritdoc cref="Consistency.LocalQuorum"/>
    public static Consistency LocalQuorum => Consistency.LocalQuorum;

    /// <inheritdoc cref="Consistency.EachQuorum"/>
    public static Consistency EachQuorum => Consistency.EachQuorum;

    /// <inheritdoc cref="Consistency.Of"/>
    public static Consistency Of(int replicas) => Consistency.Of(replicas);
}
