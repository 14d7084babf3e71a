using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Fuzz;

/// <summary>JSON values, one per line. Every query of them must select the values that the model does, and read their entries.</summary>
internal sealed class TermRangeTarget : FuzzTarget
{
    private static readonly FieldPath WholeValue = FieldPath.Parse("$");
    private static readonly byte[][] Keys = [[0], [0xFF, 0xFF]];

    /// <summary>Each value is checked against every pair of bounds.</summary>
    public override long AllocationPerInputByte => 8_192;

    public override IEnumerable<byte[]> Seeds() => IndexTermTarget.ValueLists;

    public override bool Run(byte[] input)
    {
        var values = IndexTermTarget.ValuesOf(input, out var areAllValid);
        List<(IndexValue? Value, JsonScalar? Model)> bounds = [default, .. values];
        foreach (var (value, model) in values)
            AssertSelects(new QueryIndex("index") { EqualTo = value }, values, stored => stored.CompareWith(model) == 0);
        foreach (var from in bounds)
        {
            foreach (var until in bounds)
            {
                var query = new QueryIndex("index") { From = from.Value, Until = until.Value };
                AssertSelects(query, values, stored => IsBetween(stored, from.Model, until.Model));
            }
        }

        return areAllValid;
    }

    private static bool IsBetween(JsonScalar value, JsonScalar? from, JsonScalar? until) =>
        (from is null || (from.Kind == value.Kind && value.CompareWith(from) >= 0))
        && (until is null || (until.Kind == value.Kind && value.CompareWith(until) < 0));

    private static void AssertSelects(QueryIndex query, List<(IndexValue Value, JsonScalar Model)> values, Func<JsonScalar, bool> matches)
    {
        if (query.Validate() is not null) return;
        var range = new TermRange(query);
        Assert.True(range.Entries.Intersect(IndexEntry.Unknown).IsEmpty);
        foreach (var (value, model) in values)
        {
            var isMatch = matches(model);
            var row = new Found([new VersionedValue(Encoding.UTF8.GetBytes(value.Json), "", IsDeleted: false, "")], default, "", "", false);
            Assert.Equal(isMatch ? 1 : 0, range.MatchesIn(WholeValue, row).Count);

            // Only a truncated term may be read in vain.
            if (!isMatch && value.Term.Length >= IndexEntry.MaximumTermBytes) continue;
            foreach (var key in Keys) Assert.Equal(isMatch, range.Entries.Contains(IndexEntry.Of(value.Term, key)));
        }
    }
}
