using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Fuzz;

/// <summary>JSON values, one per line. Their terms and entries must sort like the values (<see cref="JsonScalar"/>).</summary>
internal sealed class IndexTermTarget : FuzzTarget
{
    private const int MaximumValues = 6;

    public static IEnumerable<byte[]> ValueLists
    {
        get
        {
            // Values that differ only around the length at which a term is truncated.
            var text = new string('a', IndexEntry.MaximumTermBytes - 2);
            var digits = new string('7', IndexEntry.MaximumTermBytes - 6);
            string[][] lists =
            [
                ["1", "1.0", "10e-1", "0.1E+1", "1.01", "11"],
                ["0", "-0", "0.00e99999999999", "-1e-7", "0.0012", "12e-4"],
                ["-1", "-1.5", "-1.55", "-15", "-10", "-0.9"],
                ["9007199254740993", "9007199254740992", "9e999998", "1e999999", "-1e-1000000", "1e-1000001"],
                ["false", "true", "\"true\"", "\"\"", "\"1\"", "1"],
                ["\"a\"", "\"\\u0061\"", "\"a\\u0000\"", "\"\\uffff\"", "\"\\ud83d\\ude00\"", "\"😀\""],
                [$"\"{text}\"", $"\"{text}b\"", $"\"{text}bb\"", $"\"{text}bc\"", $"\"{text}c\""],
                [digits, $"0.{digits}1", $"0.{digits}12", $"-0.{digits}", $"-0.{digits}1", $"-0.{digits}12"],
            ];
            return lists.Select(list => Encoding.UTF8.GetBytes(string.Join('\n', list)));
        }
    }

    /// <summary>The checks compare every pair of values.</summary>
    public override long AllocationPerInputByte => 2_048;

    /// <summary>Parses the valid lines. The product and the model must agree on which those are.</summary>
    public static List<(IndexValue Value, JsonScalar Model)> ValuesOf(byte[] input, out bool areAllValid)
    {
        var lines = Encoding.UTF8.GetString(input).Split('\n').Take(MaximumValues).ToList();
        List<(IndexValue, JsonScalar)> values = [];
        foreach (var line in lines)
        {
            var value = IndexValue.TryFromJson(line);
            var model = JsonScalar.Parse(line);
            Assert.Equal(model is null, value is null);
            if (value is not null) values.Add((value, model!));

            // Any text is a value in a query, and its JSON is what the client sends.
            var parsed = IndexValue.Parse(line);
            Assert.Equal(parsed, IndexValue.FromJson(parsed.Json));
        }

        areAllValid = values.Count == lines.Count;
        return values;
    }

    public override IEnumerable<byte[]> Seeds() => ValueLists;

    public override bool Run(byte[] input)
    {
        var values = ValuesOf(input, out var areAllValid);
        foreach (var (value, model) in values)
        {
            Assert.Equal(model.Kind, value.Kind);
            Assert.Equal(model.IsWithinExponentLimit, IndexTerm.IsExact(value.Term));
            Assert.False(value.Term.AsSpan().Contains((byte)0), "A term has a zero.");
            var entry = IndexEntry.Of(value.Term, "\0key"u8);
            AssertSameBytes("\0key"u8, IndexEntry.KeyOf(entry).Span);
            Assert.True(IndexEntry.HasTerm(entry, value.Term));
            foreach (var other in values.Where(other => model.IsWithinExponentLimit || other.Model.IsWithinExponentLimit))
                AssertOrder(value, other.Value, model.CompareWith(other.Model));
        }

        return areAllValid;
    }

    private static void AssertOrder(IndexValue left, IndexValue right, int expected)
    {
        Assert.Equal(expected, Math.Sign(KeyBounds.Compare(left.Term, right.Term)));
        Assert.Equal(expected == 0, left.Equals(right));
        if (expected >= 0) return;

        // The keys are in the opposite order. They may decide only between terms that are truncated alike.
        var isInOrder = KeyBounds.Compare(IndexEntry.Of(left.Term, [0xFF]), IndexEntry.Of(right.Term, [0])) < 0;
        Assert.Equal(left.Term.AsSpan().CommonPrefixLength(right.Term) < IndexEntry.MaximumTermBytes, isInOrder);
    }
}
