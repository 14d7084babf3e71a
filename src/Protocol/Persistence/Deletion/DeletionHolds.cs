using System.Collections.Immutable;
using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Protocol;

/// <summary>For each backup during which an actor deleted events, how many were deleted before it. Immutable.</summary>
internal sealed class DeletionHolds : IEquatable<DeletionHolds>
{
    /// <summary>Ordered by backup, with one hold each.</summary>
    private readonly ImmutableArray<Hold> _holds;

    private DeletionHolds(IEnumerable<Hold> holds) =>
        _holds = [.. holds.GroupBy(hold => hold.Backup).Select(same => same.MinBy(hold => hold.DeletedTo)).OrderBy(hold => hold.Backup)];

    public static DeletionHolds None { get; } = new([]);

    public bool IsEmpty => _holds.IsEmpty;

    public static DeletionHolds? Merge(DeletionHolds? left, DeletionHolds? right)
    {
        if (left is null || right is null) return left ?? right;
        return new DeletionHolds([.. left._holds, .. right._holds]);
    }

    public static DeletionHolds FromWire(PersistenceWire.DeletionHolds wire) =>
        new(wire.Holds.Select(hold => new Hold(hold.Backup, hold.DeletedTo)));

    public PersistenceWire.DeletionHolds ToWire() =>
        new() { Holds = { _holds.Select(hold => new DeletionHold { Backup = hold.Backup, DeletedTo = hold.DeletedTo }) } };

    /// <summary>The last event that was deleted before a backup; null if nothing was deleted during it.</summary>
    public long? DeletedBefore(long backup) => _holds.Where(hold => hold.Backup == backup).Min(hold => (long?)hold.DeletedTo);

    /// <summary>One hold for each running backup. Existing holds keep their number, and new ones get the given one.</summary>
    public DeletionHolds For(IEnumerable<long> running, long deletedTo) =>
        new(running.Select(backup => new Hold(backup, DeletedBefore(backup) ?? deletedTo)));

    /// <summary>The holds of the backups that do not appear in <paramref name="ended"/>.</summary>
    public DeletionHolds Without(DeletionHolds ended) => new(_holds.Where(hold => ended.DeletedBefore(hold.Backup) is null));

    public bool Equals(DeletionHolds? other) => other is not null && _holds.SequenceEqual(other._holds);

    public override bool Equals(object? obj) => Equals(obj as DeletionHolds);

    public override int GetHashCode() => _holds.Length;

    private readonly record struct Hold(long Backup, long DeletedTo);
}
