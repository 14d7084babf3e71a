using System.Globalization;

namespace AkkaKv.Protocol;

/// <summary>
/// The actor of a version vector entry: one replica during one dot epoch. A replica starts a new epoch when it may have lost dots or is
/// about to purge some. Entries from old epochs are still compared, but never incremented.
/// </summary>
/// <param name="Replica">The replica that coordinates the writes.</param>
/// <param name="Epoch">The replica's dot epoch, from 1.</param>
internal readonly record struct VersionActor(ReplicaId Replica, uint Epoch) : IComparable<VersionActor>
{
    /// <summary>
    /// The actor for a strong key's agreed writes, shared by all keys and rings. It uses epoch 0, which no replica has.
    /// </summary>
    internal static VersionActor Agreement { get; } = new(new ReplicaId(ulong.MaxValue), 0);

    /// <summary>
    /// Takes the place of a replica in versions that were restored from a backup. Each restore of a cluster has its own dot epoch.
    /// </summary>
    internal static ReplicaId Restore { get; } = new(ulong.MaxValue - 1);

    /// <inheritdoc/>
    public int CompareTo(VersionActor other)
    {
        var byReplica = Replica.CompareTo(other.Replica);
        return byReplica != 0 ? byReplica : Epoch.CompareTo(other.Epoch);
    }

    /// <inheritdoc/>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Replica}.{Epoch}");

    /// <summary>Orders by replica, then epoch, like the entries of a vector.</summary>
    public static bool operator <(VersionActor left, VersionActor right) => left.CompareTo(right) < 0;

    /// <inheritdoc cref="op_LessThan"/>
    public static bool operator >(VersionActor left, VersionActor right) => left.CompareTo(right) > 0;

    /// <inheritdoc cref="op_LessThan"/>
    public static bool operator <=(VersionActor left, VersionActor right) => left.CompareTo(right) <= 0;

    /// <inheritdoc cref="op_LessThan"/>
    public static bool operator >=(VersionActor left, VersionActor right) => left.CompareTo(right) >= 0;
}

/// <summary>Identifies one write of one key: the n-th that an actor coordinated.</summary>
/// <param name="Actor">The actor that coordinated the write.</param>
/// <param name="Counter">The number of the write, from 1.</param>
internal readonly record struct Dot(VersionActor Actor, ulong Counter) : IComparable<Dot>
{
    /// <inheritdoc/>
    public int CompareTo(Dot other)
    {
        var byActor = Actor.CompareTo(other.Actor);
        return byActor != 0 ? byActor : Counter.CompareTo(other.Counter);
    }

    /// <inheritdoc/>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"[{Actor},{Counter}]");

    /// <summary>Orders by actor, then counter.</summary>
    public static bool operator <(Dot left, Dot right) => left.CompareTo(right) < 0;

    /// <inheritdoc cref="op_LessThan"/>
    public static bool operator >(Dot left, Dot right) => left.CompareTo(right) > 0;

    /// <inheritdoc cref="op_LessThan"/>
    public static bool operator <=(Dot left, Dot right) => left.CompareTo(right) <= 0;

    /// <inheritdoc cref="op_LessThan"/>
    public static bool operator >=(Dot left, Dot right) => left.CompareTo(right) >= 0;
}
