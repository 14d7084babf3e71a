using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class IndexSummaryTests
{
    private const double Down = -1;
    private const double OtherId = -2;

    private static readonly FieldIndex Index = new(7, "by-user", [], FieldPath.Parse("$.user"));
    private static readonly Ring Ring = new(Rings.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3)));

    [Theory]
    [InlineData(1, 1, 1, true, "")]
    [InlineData(1, 1, 0.5, true, "n3")]
    [InlineData(1, 0.5, 0.5, false, "n2 n3")]
    [InlineData(1, 1, Down, true, "")]
    [InlineData(1, 0.5, Down, false, "n2")]
    [InlineData(1, 1, OtherId, false, "n3")]
    public void Index_should_be_ready_once_a_quorum_has_built_it(double first, double second, double third, bool isReady, string building)
    {
        var index = SummaryOf(first, second, third);

        Assert.Equal((isReady, building), (index.IsReady, string.Join(' ', index.Building)));
    }

    [Fact]
    public void Build_should_be_a_finding_with_its_progress()
    {
        var index = SummaryOf(1, 0.25, 0.25);

        var finding = Assert.Single(Findings.Of(new ClusterView("n1", Ring) { Indexes = [index] }), each => each.Kind == "index-building");
        Assert.Equal("The index by-user is being built on n2 and n3; 50% is done.", finding.What);
        Assert.Equal(30, index.Bytes);
    }

    private static IndexInfo SummaryOf(params double[] progress) => IndexSummary.Of(
        Ring, Index,
        progress.Index().Where(member => member.Item != Down).ToDictionary(
            member => new ReplicaId((ulong)member.Index + 1),
            IReadOnlyList<LocalIndexInfo>? (member) =>
                [new() { Id = member.Item == OtherId ? 6 : 7, Progress = member.Item, Bytes = 10 }]));
}
