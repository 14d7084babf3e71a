using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Suggests corrections for misspelled words.</summary>
internal static class Typo
{
    /// <summary>The maximum edit distance for a suggestion.</summary>
    private const int SlipsLimit = 3;

    /// <summary>A single letter could mean anything. Very long words are not typos and are slow to compare.</summary>
    private const int LettersLeast = 2;
    private const int LettersLimit = 50;

    /// <summary>Returns the known word that the input misspells or abbreviates, or null if none is close.</summary>
    public static string? Nearest(string typed, IEnumerable<string> known)
    {
        var word = Plain(typed);
        if (word.Length is < LettersLeast or > LettersLimit) return null;
        var candidates = known.Select(candidate => (Word: candidate, Distance: EditDistance.Between(word, Plain(candidate)))).ToList();
        var begun = candidates.FindAll(candidate => Plain(candidate.Word).StartsWith(word, StringComparison.Ordinal));
        if (begun.Count == 1) return begun[0].Word;
        var limit = Math.Min((word.Length + 2) / 3, SlipsLimit);
        return candidates.OrderBy(candidate => candidate.Distance).FirstOrDefault(candidate => candidate.Distance <= limit).Word;
    }

    /// <summary>True if the words differ by at most one letter.</summary>
    public static bool IsSlip(string typed, string known) =>
        typed.Length <= LettersLimit && EditDistance.Between(Plain(typed), Plain(known)) <= 1;

    /// <summary>Normalizes leading dashes, case and underscores.</summary>
    private static string Plain(string word) => word.TrimStart('-').ToLowerInvariant().Replace('_', '-');
}
