namespace AkkaKv.Node;

/// <summary>Edit distance, for "did you mean" suggestions. Also compiled into the CLI.</summary>
internal static class EditDistance
{
    /// <summary>
    /// Counts the insertions, deletions, substitutions and adjacent transpositions that turn one string into the other. The cost is
    /// proportional to the product of the lengths, so callers must bound them.
    /// </summary>
    public static int Between(string left, string right)
    {
        var distances = new int[left.Length + 1, right.Length + 1];
        for (var i = 0; i <= left.Length; i++)
        {
            for (var j = 0; j <= right.Length; j++)
            {
                if (i == 0 || j == 0)
                {
                    distances[i, j] = i + j;
                    continue;
                }

                var replaced = distances[i - 1, j - 1] + (left[i - 1] == right[j - 1] ? 0 : 1);
                distances[i, j] = Math.Min(replaced, Math.Min(distances[i - 1, j], distances[i, j - 1]) + 1);
                if (i > 1 && j > 1 && left[i - 1] == right[j - 2] && left[i - 2] == right[j - 1])
                    distances[i, j] = Math.Min(distances[i, j], distances[i - 2, j - 2] + 1);
            }
        }

        return distances[left.Length, right.Length];
    }
}
