using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class NodeLoadTests
{
    private const string Released = """
        "load":{"reads":{"perSecond":70,"p99Milliseconds":2},"writes":{"perSecond":30,"p99Milliseconds":5}},
        "space":{"tableBytes":10,"memtableBytes":5,"freeBytes":85}
        """;

    [Fact]
    public void Fields_that_a_report_omits_should_be_unknown()
    {
        var expected = new NodeLoad("n1", 100, TimeSpan.FromMilliseconds(5), 15, 85);
        Assert.Equal(expected, Read(Released));
        Assert.Equal(
            expected with { CpuUtilization = 0.75, CpuCount = 4, LoopUtilization = 0.5 },
            Read(Released + ""","process":{"cpuCores":3,"cpuCount":4,"loopUtilization":0.5}"""));
    }

    [Fact]
    public void Utilization_should_be_relative_to_a_fractional_limit() =>
        Assert.Equal(1, Read(Released + ""","process":{"cpuCores":0.5,"cpuCount":1,"cpuAllowance":0.5}""")!.CpuUtilization);

    [Theory]
    [InlineData("")]
    [InlineData("\"load\":3")]
    [InlineData("\"load\":{\"reads\":null},\"space\":{}")]
    [InlineData("\"load\":{\"reads\":{\"p99Milliseconds\":1e300}},\"space\":{}")]
    public void Incomplete_or_malformed_report_should_be_ignored(string fields) => Assert.Null(Read(fields));

    private static NodeLoad? Read(string fields) => NodeLoad.Of("n1", new NodeReport(1, Encoding.UTF8.GetBytes($"{{{fields}}}")));
}
