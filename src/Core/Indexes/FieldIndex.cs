using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>Declares that the owners index one field of the JSON values under a prefix.</summary>
/// <param name="Id">Identifies the entries on each member. It is positive and never reused, so a changed index is rebuilt.</param>
/// <param name="Name">The name that queries use.</param>
/// <param name="Prefix">The prefix; empty for all keys.</param>
/// <param name="Path">The field.</param>
internal sealed record FieldIndex(long Id, string Name, ImmutableArray<byte> Prefix, FieldPath Path)
{
    public const int MaximumCount = 64;
    public const int MaximumNameLength = 64;

    /// <summary>The most terms of one key that get entries of their own. Every query of the index reads a key that has more.</summary>
    public const int MaximumTerms = 1_024;

    /// <summary>True for 1 to 64 ASCII letters, digits, dots, hyphens and underscores, beginning with a letter or digit.</summary>
    public static bool IsValidName(string name) =>
        name.Length is > 0 and <= MaximumNameLength && char.IsAsciiLetterOrDigit(name[0])
        && name.All(character => char.IsAsciiLetterOrDigit(character) || character is '.' or '-' or '_');

    public bool Covers(ReadOnlySpan<byte> key) => key.StartsWith(Prefix.AsSpan());

    public bool Equals(FieldIndex? other) =>
        other is not null && Id == other.Id && Name == other.Name && Prefix.SequenceEqual(other.Prefix) && Path.Equals(other.Path);

    public override int GetHashCode() => Id.GetHashCode();
}
