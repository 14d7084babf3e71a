namespace AkkaKv.Benchmarks.Tests;

public sealed class BenchmarkPageTests
{
    private const string Head = "bench unused\nbench cluster \\\n  --only \"a b\"\n\n<!-- rows: reads -->\n";

    private readonly BenchmarkPage _page = new($"<!-- machine -->\nold\n\n{Head}| old |\n\nText\n");

    [Fact]
    public void Table_should_belong_to_the_nearest_command() =>
        Assert.Equal(["cluster", "--only", "a b"], BenchmarkPage.WordsOf(Assert.Single(_page.Commands)));

    [Fact]
    public void Fill_should_replace_only_the_marked_parts()
    {
        var filled = Fill(Row("small", "reads", "etcd", 0.5), Row("small", "reads", "AkkaKv", 12_345) with { Min = 999 }, Row("small", "writes", "etcd", 1));

        Assert.Equal(
            $"<!-- machine -->\nnew\n\n{Head}| Measure | AkkaKv | etcd |\n| --- | --- | --- |\n| reads (ops/s) | 12,300 (999–12,300) | 0.5 |\n\nText\n",
            filled);
    }

    [Fact]
    public void Single_system_should_get_a_column_for_each_data_set() => Assert.Contains(
        "| Measure | small | large |", Fill(Row("small", "reads", "AkkaKv", 2), Row("large", "reads", "AkkaKv", 1)), StringComparison.Ordinal);

    [Fact]
    public void Table_without_results_should_be_an_error() => Assert.Throws<InvalidOperationException>(() => Fill(Row("small", "writes", "etcd", 1)));

    private static ReportRow Row(string data, string work, string system, double value) =>
        new(data, work, system, "ops/s", value, value, value, Rounds: 1, Ratio: null, IsPartial: false);

    private string Fill(params ReportRow[] rows) =>
        _page.Fill("new", _page.Commands.ToDictionary(command => command, _ => new SuiteResult(["AkkaKv", "etcd"], rows)));
}
