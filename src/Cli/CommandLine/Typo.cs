using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Suggests corrections for misspelled words.</summary>
internal static class Typo
{
    /// <summary>The maximum edit distance for a suggestion.</summary>
    private const int MaxDistance = 3;

    /// <summary>A single letter could mean anything. Very long words are not typos and are slow to compare.</summary>
    private const int MinLength = 2;
    private const int MaxLength = 50;

    /// <summary>Returns the known word that the input misspells or abbreviates, or null if none is close.</summary>
    public static string? Nearest(string typed, IEnumerable<string> known)
    {
        var word = Plain(typed);
        if (word.Length is < MinLength or > MaxLength) return null;
        var candidates = known.Select(candidate => (Word: candidate, Distance: EditDistance.Between(word, Plain(candidate)))).ToList();
        var prefixed = candidates.FindAll(candidate => Plain(candidate.Word).StartsWith(word, StringComparison.Ordinal));
        if (prefixed.Count == 1) return prefixed[0].Word;
        var limit = Math.Min((word.Length + 2) / 3, MaxDistance);
        return candidates.OrderBy(candidate => candidate.Distance).FirstOrDefault(candidate => candidate.Distance <= limit).Word;
    }

    /// <summary>True if the words differ by at most one letter.</summary>
    public static bool IsTypo(string typed, string known) =>
        typed.Length <= MaxLength && EditDistance.Between(Plain(typed), Plain(known)) <= 1;

    /// <summary>Normalizes leading dashes, case and underscores.</summary>
    private static string Plain(string word) => word.TrimStart('-').ToLowerInvariant().Replace('_', '-');
}
