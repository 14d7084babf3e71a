namespace AkkaKv.Node.Tests;

public sealed class CpuLimitsTests
{
    [Theory]
    [InlineData("50000 100000\n", "max 100000\n", null, 0.5)]
    [InlineData("max 100000\n", "120000 100000\n", "1000", 1.2)]
    [InlineData("300000 100000\n", "150000 100000\n", null, 1.5)]
    [InlineData("max 100000\n", null, "250", 0.25)]
    [InlineData(null, null, "0", 16)]
    [InlineData(null, null, "64000", 16)]
    public void Allowance_should_be_the_lowest_quota_or_else_the_request(string? parent, string? own, string? request, double expected)
    {
        var files = new Dictionary<string, string?>
        {
            ["/proc/self/cgroup"] = "0::/pods/node\n",
            ["/sys/fs/cgroup/pods/cpu.max"] = parent,
            ["/sys/fs/cgroup/pods/node/cpu.max"] = own,
        };

        Assert.Equal(expected, CpuLimits.Of(16, request, files.GetValueOrDefault));
    }

    [Theory]
    [InlineData("50000\n", 0.5)]
    [InlineData("-1\n", 16)]
    public void Allowance_should_be_read_from_cgroup_v1_in_a_container(string quota, double expected)
    {
        var files = new Dictionary<string, string?>
        {
            ["/proc/self/cgroup"] = "5:memory:/docker/1\n4:cpu,cpuacct:/docker/1\n",
            ["/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us"] = quota,
            ["/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us"] = "100000\n",
        };

        Assert.Equal(expected, CpuLimits.Of(16, null, files.GetValueOrDefault));
    }
}
