using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class IndexEditTests
{
    private static readonly IndexEdit ByUser = new("by-user", [.. "session/"u8], FieldPath.Parse("$.user"));
    private static readonly RingDocument Declared = RingChange.Apply(Rings.Large(3), [ByUser]);

    [Fact]
    public void Same_declaration_should_keep_the_index_and_move_nothing()
    {
        var plan = RingPlan.Of(Declared, [ByUser with { Path = FieldPath.Parse("$['user'][*]") }]);

        Assert.Equal(Assert.Single(Declared.Indexes), Assert.Single(plan.After.Indexes));
        Assert.Equal(0, plan.Moves);
        Assert.Null(IndexEdit.RebuildWarning(plan.Before, plan.After));
    }

    [Fact]
    public void Changed_or_redeclared_index_should_get_a_new_id_and_a_warning()
    {
        var moved = RingChange.Apply(Declared, [ByUser with { Prefix = [] }]);
        var redeclared = RingChange.Apply(moved, [IndexEdit.Drop("by-user"), ByUser]);
        var dropped = RingChange.Apply(redeclared, [IndexEdit.Drop("by-user")]);
        var again = RingChange.Apply(dropped, [ByUser]);

        var ids = new[] { Declared, moved, redeclared, again }.Select(ring => Assert.Single(ring.Indexes).Id).ToList();
        Assert.Equal(ids.Distinct().Order().Where(id => id > 0), ids);
        Assert.Empty(dropped.Indexes);
        Assert.Contains("by-user is rebuilt", IndexEdit.RebuildWarning(Declared, moved), StringComparison.Ordinal);
    }

    [Fact]
    public void Invalid_edits_should_be_refused()
    {
        var full = Enumerable.Range(0, FieldIndex.MaximumCount).Select(number => ByUser with { Name = $"index{number}" });

        Assert.Contains("already has 64 indexes", RefusalOf(Declared, [.. full]), StringComparison.Ordinal);
        Assert.Contains("no index named 'other'", RefusalOf(Declared, IndexEdit.Drop("other")), StringComparison.Ordinal);
        Assert.Contains("An index name has", RefusalOf(Declared, ByUser with { Name = "by user" }), StringComparison.Ordinal);
    }

    private static string RefusalOf(RingDocument ring, params RingEdit[] edits) =>
        Assert.Throws<RingChangeException>(() => RingChange.Apply(ring, edits)).Message;
}
