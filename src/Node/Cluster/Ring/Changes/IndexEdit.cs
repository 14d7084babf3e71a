using System.Collections.Immutable;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Declares, replaces or drops an index. Nothing moves.</summary>
/// <param name="Name">The name of the index.</param>
/// <param name="Prefix">The prefix; empty for all keys.</param>
/// <param name="Path">The field; null to drop the index.</param>
internal sealed record IndexEdit(string Name, ImmutableArray<byte> Prefix, FieldPath? Path) : RingEdit
{
    /// <inheritdoc/>
    public override string Text => Path is null ? $"the index {Name} is dropped" : $"the index {Name} covers {Path} of {Keys}";

    private string Keys => Prefix.IsEmpty ? "all keys" : $"keys that begin with '{Encoding.UTF8.GetString(Prefix.AsSpan())}'";

    public static IndexEdit Drop(string name) => new(name, [], null);

    /// <summary>The warning for indexes that keep their names but lose their entries; null if there are none.</summary>
    public static string? RebuildWarning(RingDocument before, RingDocument after)
    {
        var rebuilt = after.Indexes.Where(index => before.Indexes.Any(old => old.Name == index.Name && old.Id != index.Id));
        var warnings = rebuilt.Select(index => $"The index {index.Name} is rebuilt, and its queries fail until it is ready.").ToList();
        return warnings.Count > 0 ? string.Join(' ', warnings) : null;
    }

    /// <param name="ring">The ring, with the epoch of the change.</param>
    /// <exception cref="RingChangeException">The edit is invalid.</exception>
    public RingDocument ApplyTo(RingDocument ring)
    {
        if (!FieldIndex.IsValidName(Name)) throw new RingChangeException(IndexDeclaration.NameRequirement);
        var current = ring.Indexes.FirstOrDefault(index => index.Name == Name);
        var others = ring.Indexes.RemoveAll(index => index.Name == Name);
        if (Path is null)
        {
            return current is not null
                ? ring with { Indexes = others }
                : throw new RingChangeException($"There is no index named '{Name}'. 'akkakv status' lists the indexes.");
        }

        if (current is not null && current.Prefix.SequenceEqual(Prefix) && current.Path.Equals(Path)) return ring;
        if (others.Length >= FieldIndex.MaximumCount)
        {
            throw new RingChangeException(
                $"The cluster already has {FieldIndex.MaximumCount} indexes. Drop one with 'akkakv cluster index NAME none'.");
        }

        // No earlier ring can have used this ID.
        var id = ring.Indexes.Select(index => index.Id + 1).Append(ring.Epoch << 16).Max();
        return ring with { Indexes = others.Add(new FieldIndex(id, Name, Prefix, Path)) };
    }
}
