namespace AkkaKv.Node.Tests;

public sealed class MemoryBudgetTests
{
    private const long MiB = 1 << 20;

    [Theory]
    [InlineData("512MiB", 12)]
    [InlineData("16GiB", 64)]
    public void Promise_cache_should_follow_the_budget(string total, long expected) =>
        Assert.Equal(expected * MiB, Budget($"memory = {total}", 1).PromiseCacheBytes);

    [Theory]
    [InlineData("512MiB", 64)]
    [InlineData("2GiB", 192)]
    public void Request_memory_should_follow_the_budget(string total, long expected) =>
        Assert.Equal(expected * MiB, Budget($"memory = {total}", 1).RequestBytes);

    [Theory]
    [InlineData(128, 256)]
    [InlineData(512, 384)]
    [InlineData(2_048, 1_024)]
    [InlineData(65_536, 16_384)]
    public void Default_budget_should_follow_the_available_memory(long available, long expected) =>
        Assert.Equal(expected * MiB, MemorySettings.AutomaticBytes(available * MiB));

    [Theory]
    [InlineData("256MiB", 1)]
    [InlineData("512MB", 1)]
    [InlineData("1GiB", 8)]
    [InlineData("4GiB", 16)]
    [InlineData("1TiB", 8)]
    [InlineData("256MiB, redis.port = 6379", 1)]
    [InlineData("512MiB, redis.port = 6379", 1)]
    public void Parts_should_add_up_to_the_budget(string total, int stores)
    {
        var budget = Budget($"memory = {total}", stores);

        Assert.Equal(budget.TotalBytes, budget.Parts.Sum(part => part.Bytes));
        Assert.Null(budget.Warning);
    }

    [Theory]
    [InlineData("4GiB", 8, 3, 64)]
    [InlineData("1GiB", 1, 3, 64)]
    [InlineData("512MB", 1, 2, 64)]
    [InlineData("512MiB", 2, 2, 40)]
    public void Memtables_should_become_fewer_before_they_become_smaller(string total, int stores, int count, long size)
    {
        var budget = Budget($"memory = {total}", stores);

        Assert.Equal((count, size * MiB), (budget.MemtablesPerStore, budget.MemtableBytes));
    }

    [Theory]
    [InlineData("512MB", 1)]
    [InlineData("1GiB", 2)]
    [InlineData("3GiB", 4)]
    [InlineData("1TiB", 8)]
    public void New_directory_should_get_only_as_many_stores_as_have_full_memtables(string total, int limit)
    {
        Assert.Equal(limit, Settings($"memory = {total}").Memory.StoreLimit);
        Assert.Equal(64 * MiB, Budget($"memory = {total}", limit).MemtableBytes);
    }

    [Theory]
    [InlineData("4GiB", 1_024, 8)]
    [InlineData("512MiB", 10_000, 56)]
    public void Redis_connections_should_take_their_memory_from_the_caches(string total, int connections, long expected)
    {
        var off = Budget($"memory = {total}", stores: 1);
        var on = Budget($"memory = {total}, redis {{ port = 6379, max-connections = {connections} }}", stores: 1);

        Assert.Equal((0, expected * MiB), (off.RedisBytes, on.RedisBytes));
        Assert.Equal(off.CacheBytes + off.AllRowCacheBytes - on.RedisBytes, on.CacheBytes + on.AllRowCacheBytes);
    }

    [Theory]
    [InlineData("256MiB", 50_000)]
    [InlineData("1GiB", 1_000_000)]
    [InlineData("8GiB", 10_000_000)]
    public void Budget_should_have_room_for_hints(string total, long hints) =>
        Assert.InRange(Budget($"memory = {total}", stores: 1).HintIndexLimitBytes / 29, hints, hints * 3 / 2);

    [Fact]
    public void Percentage_should_be_of_the_available_memory()
    {
        Assert.Equal(Math.Max(256 * MiB, MemorySettings.AvailableBytes / 2), Settings("memory = 50%").MemoryBytes);
        Assert.Equal(256 * MiB, Settings("memory = 0.001%").MemoryBytes);
    }

    [Fact]
    public void Storage_settings_should_override_the_budget()
    {
        const string Overrides = "memory = 512MiB, storage { memtable-bytes = 128MiB, cache-bytes = 1GiB, open-files = 7 }";
        var (settings, budget) = (Settings(Overrides), Budget(Overrides, stores: 2));

        Assert.Equal((128 * MiB, 128 * MiB, 1_024 * MiB), (budget.MemtableBytes, settings.MemtableBytes, settings.BlockCacheBytes));
        Assert.True(budget.CacheBytes > settings.BlockCacheBytes, "indexes and filters need space too");
        Assert.Equal(7, budget.CreateCache(descriptorLimit: 1_024).OpenFileLimit);
        Assert.Contains("akkakv.memory is 512 MiB", budget.Warning);
        Assert.Equal(budget.Parts.Sum(part => part.Bytes), budget.ResidentBytes);
    }

    [Theory]
    [InlineData(1_024, 256)]
    [InlineData(int.MaxValue, 65_536)]
    public void Tables_should_leave_most_file_descriptors_to_connections(int limit, int expected) =>
        Assert.Equal(expected, Budget("", stores: 1).CreateCache(limit).OpenFileLimit);

    [Fact]
    public void Budget_above_the_available_memory_should_cause_a_warning() =>
        Assert.Contains(Settings("memory = 16TiB").Warnings, warning => warning.Contains("akkakv.memory is 16777216 MiB"));

    private static NodeSettings Settings(string text) => NodeSettings.FromHocon($"akkakv.node.name = n1\nakkakv {{ {text} }}");

    private static MemoryBudget Budget(string text, int stores) => new(Settings(text), stores);
}
