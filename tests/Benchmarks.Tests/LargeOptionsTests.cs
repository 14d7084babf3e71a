namespace AkkaKv.Benchmarks.Tests;

public class LargeOptionsTests
{
    private static readonly string Release = typeof(Report).Assembly.Location;

    [Fact]
    public void Defaults_should_run_every_phase_at_three_sizes_with_default_settings()
    {
        var options = LargeOptions.Parse([]);

        Assert.Equal(["40k x 1000 B", "400k x 1000 B", "4M x 1000 B"], options.Sizes.Select(size => size.Name));
        Assert.Equal(14, options.Phases.Count);
        Assert.Equal(new NodeLaunch(null, ""), Assert.Single(options.Systems).Launch);
    }

    [Fact]
    public void Sizes_should_ascend_without_duplicates_and_end_at_the_full_size() => Assert.Equal(
        [1_000, 10_000, 20_000], LargeOptions.Parse(["--rows", "20,000", "--sizes", "50,1,2"]).Sizes.Select(size => size.Rows));

    [Fact]
    public void Limits_should_apply_in_order_to_one_step_or_to_all()
    {
        var options = LargeOptions.Parse(["--limit", "30,join=120", "--limit", "verify=0.5"]);

        Assert.Equal(30, options.LimitOf(LargePhase.Load).TotalSeconds);
        Assert.Equal(120, options.LimitOf(LargePhase.Join).TotalSeconds);
        Assert.Equal(0.5, options.LimitOf(LargePhase.Verify).TotalSeconds);
    }

    [Fact]
    public void Each_system_should_get_only_its_own_settings()
    {
        var systems = LargeOptions.Parse(["--release", Release, "--set", "akkakv.loops=2", "--release-set", "loops=3"]).Systems;

        Assert.Equal([new NodeLaunch(null, "loops = 2"), new NodeLaunch(Release, "loops = 3")], systems.Select(system => system.Launch));
        Assert.Equal(systems[1], systems[1].WithExpiryDelay(5));
    }

    [Fact]
    public void Release_should_be_able_to_run_alone() =>
        Assert.True(Assert.Single(LargeOptions.Parse(["--release", Release, "--systems", "release"]).Systems).IsRelease);

    [Fact]
    public void Expiry_alone_should_not_load_the_full_size_or_need_space_for_it()
    {
        var options = LargeOptions.Parse(["--phases", "expiry"]);

        Assert.False(options.LoadsFullSize);
        Assert.True(options.RequiredDiskBytes < 4e9);
        Assert.True(LargeOptions.Parse(["--phases", "read"]).RequiredDiskBytes > 12e9);
    }

    [Theory]
    [InlineData("--rows")]
    [InlineData("--rows 999")]
    [InlineData("--rows 4M")]
    [InlineData("--value-bytes 7")]
    [InlineData("--sizes 101")]
    [InlineData("--seconds NaN")]
    [InlineData("--phases read,settle")]
    [InlineData("--limit read=5")]
    [InlineData("--limit join=0")]
    [InlineData("--set loops")]
    [InlineData("--systems release")]
    [InlineData("--systems etcd")]
    [InlineData("--release missing/akkakv.dll")]
    [InlineData("--peers")]
    public void Invalid_options_should_be_rejected(string arguments) =>
        Assert.Throws<ArgumentException>(() => LargeOptions.Parse(arguments.Split(' ')));
}
