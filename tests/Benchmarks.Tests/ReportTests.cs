namespace AkkaKv.Benchmarks.Tests;

public class ReportTests
{
    [Fact]
    public void Table_should_show_the_range_of_throughput_and_compare_strong_keys_with_etcd()
    {
        var options = ClusterOptions.Parse(["--systems", "AkkaKv,AkkaKv strong,etcd"]);
        var report = new Report(options.HeadFor(options.Systems));
        Add("AkkaKv", 9_000, 7_000, 8_000);
        Add("AkkaKv strong", 4_000, 4_500, 3_000);
        Add("etcd", 1_000, 1_000, 2_000);
        using var output = new StringWriter();

        report.Print(output);

        var lines = output.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => line.Split("  ", StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
            .ToList();
        Assert.Equal(
            ["200k x 100 B", "unit", "AkkaKv", "AkkaKv strong", "etcd", "/ AkkaKv strong", "/ etcd", "AkkaKv strong / etcd"], lines[^3]);
        Assert.Equal(
            ["^ writes", "ops/s", "8,000 (7,000-9,000)", "4,000 (3,000-4,500)", "1,000 (1,000-2,000)", "2.00", "8.00", "4.00"], lines[^1]);

        void Add(string system, params double[] rounds)
        {
            foreach (var value in rounds)
                report.Add("200k x 100 B", system, new Figure("writes", value, "ops/s", MoreIsBetter: true));
        }
    }
}
