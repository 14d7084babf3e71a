using System.Text;

namespace AkkaKv.Protocol.Tests;

public class TermRangeTests
{
    private static readonly QueryIndex All = new("index");

    [Fact]
    public void A_range_should_include_its_start_and_exclude_its_end() =>
        Assert.Equal(["1.0", "1.5"], Selected(All with { From = 1, Until = 2 }, "0.9", "1.0", "1.5", "2"));

    [Fact]
    public void A_range_should_have_only_the_type_of_its_bounds()
    {
        string[] values = ["true", "-5", "5", "\"5\""];

        Assert.Equal(["5"], Selected(All with { From = 0 }, values));
        Assert.Equal(["-5"], Selected(All with { Until = 0 }, values));
        Assert.Equal(values, Selected(All, values));
    }

    [Fact]
    public void Strings_that_are_truncated_alike_should_be_matched_exactly()
    {
        var start = new string('a', IndexEntry.MaximumTermBytes);
        string[] values = [$"\"{start}1\"", $"\"{start}2\"", $"\"{start}3\""];

        Assert.Equal([values[1]], Selected(All with { EqualTo = start + "2" }, values));
        Assert.Equal([values[1]], Selected(All with { From = start + "2", Until = start + "3" }, values));
    }

    /// <summary>The values whose entries a query reads, and which then match.</summary>
    private static List<string> Selected(QueryIndex query, params string[] values)
    {
        var range = new TermRange(query);
        return
        [
            .. values.Where(json => range.Entries.Contains(IndexEntry.Of(IndexValue.FromJson(json).Term, "key"u8)))
                .Where(json => range.MatchesIn(FieldPath.Parse("$"), RowOf(json)).Count > 0),
        ];
    }

    private static Found RowOf(string json) =>
        new([new VersionedValue(Encoding.UTF8.GetBytes(json), "", IsDeleted: false, "")], default, "", "", IsSloppy: false);
}
