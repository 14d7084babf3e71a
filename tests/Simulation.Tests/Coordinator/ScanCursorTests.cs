using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

public sealed class ScanCursorTests
{
    [Fact]
    public void Cursors_should_visit_each_matching_row_once_and_contain_no_other_key() => Seeded.Run(300, seed =>
    {
        var random = new Random(seed);
        // Narrow token ranges force collisions, and the offset reaches the last token.
        var (bits, isAtEnd) = (random.Next(2, 63), seed % 2 == 0);
        var rows = Enumerable.Range(0, 100).Select(byte[] (number) =>
        {
            var token = (ulong)random.NextInt64(1L << bits);
            return [.. RowKey.First(new Token(isAtEnd ? ~token : token)), .. Encoding.ASCII.GetBytes($"{"amz"[random.Next(3)]}/{number}")];
        }).OrderBy(Convert.ToHexString, StringComparer.Ordinal).ToList();

        var (found, cursor, pages) = (new List<byte[]>(), RowKey.First(default), 0);
        while (cursor.Length > 0)
        {
            var page = rows.Where(row => KeyBounds.Compare(row, cursor) >= 0).Take(random.Next(1, 6)).ToList();
            if (page.Count == 0) break;
            found.AddRange(page.Where(Matches));
            cursor = ScanCursor.After(page[^1], "m/"u8, page.LastOrDefault(Matches) ?? cursor);
            Assert.True(cursor.Length <= RowKey.TokenBytes + 1 || Matches(cursor));
            Assert.InRange(++pages, 1, 20 * rows.Count);
        }

        Assert.Equal(rows.Where(Matches), found);

        static bool Matches(byte[] row) => row.AsSpan(RowKey.TokenBytes).StartsWith("m/"u8);
    });
}
