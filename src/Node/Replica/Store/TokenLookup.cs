using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Finds records by token alone. Bloom filters need the key, so each seek reads a block of every sorted run.</summary>
internal static class TokenLookup
{
    /// <summary>Reading this many rows in sequence costs about as much as a seek.</summary>
    private const int RowsPerSeek = 32;

    /// <summary>
    /// The records with the given ascending tokens, each with the index of its token. Scans while the tokens are dense, and seeks across
    /// gaps.
    /// </summary>
    public static IEnumerable<(int Index, StorageRow Row)> RecordsAt(IReplicaRows rows, ImmutableArray<ulong> tokens)
    {
        for (var next = 0; next < tokens.Length;)
        {
            var skipped = 0;
            var scan = rows.Scan(RowKey.First(new Token(tokens[next])), RowKey.EndOf(new Token(tokens[^1])));
            foreach (var row in scan.Where(row => RowKey.IsRecord(row.Key.Span)))
            {
                var token = RowKey.TokenOf(row.Key.Span).Value;
                while (tokens[next] < token) next++;
                skipped = tokens[next] == token ? 0 : skipped + 1;
                if (skipped > RowsPerSeek) break;

                // Different keys can share a token.
                for (var index = next; index < tokens.Length && tokens[index] == token; index++) yield return (index, row);
            }

            if (skipped <= RowsPerSeek) yield break;
        }
    }
}
