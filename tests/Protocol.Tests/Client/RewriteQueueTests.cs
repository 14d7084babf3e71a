using AkkaKv.Testing;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Protocol.Tests;

public sealed class RewriteQueueTests
{
    private static readonly DistributedCacheEntryOptions Sliding = new() { SlidingExpiration = TimeSpan.FromMinutes(20) };

    private readonly FakeTimeProvider _time = new(DateTimeOffset.UtcNow);
    private readonly TaskCompletionSource _writable = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The cache under test, whose writes wait for <see cref="_writable"/>.</summary>
    private readonly ClusterCache _cache;

    /// <summary>The cache of another process, which sees only what is stored.</summary>
    private readonly ClusterCache _other;
    private volatile RequestFailure? _writeFailure;
    private int _puts;

    public RewriteQueueTests()
    {
        var store = new InMemoryAkkaKv();
        _cache = new ClusterCache(Gated(store), "", _time);
        _other = new ClusterCache(store, "", _time);
    }

    [Fact]
    public async Task Burst_of_refreshes_should_extend_every_entry_with_one_write_each()
    {
        var keys = await CreateAgedEntriesAsync(2000);

        var refreshes = keys.Concat(keys).Select(key => _cache.RefreshAsync(key)).ToList();
        Assert.DoesNotContain(refreshes, refresh => refresh.IsCompleted);
        Assert.Equal(256, _puts);
        _writable.SetResult();
        await Eventually.CompletesAsync(Task.WhenAll(refreshes), "the refreshes");

        Assert.Equal(keys.Length, _puts);
        await AssertStoredAfterAsync(keys, minutes: 19);
    }

    [Fact]
    public async Task Reads_during_a_write_outage_should_extend_their_entries_afterward()
    {
        var keys = await CreateAgedEntriesAsync(500);
        _writeFailure = new NotEnoughReplicas(2, 1);
        _writable.SetResult();

        foreach (var key in keys) Assert.NotNull(await _cache.GetAsync(key));
        _time.Advance(TimeSpan.FromMinutes(10));
        Assert.Null(await _other.GetAsync(keys[0]));
        _writeFailure = null;

        foreach (var key in keys) await Eventually.HoldsAsync(async () => await _other.GetAsync(key) is not null, $"{key} is extended");
    }

    [Fact]
    public async Task Read_during_a_slow_rewrite_should_find_the_entry_and_extend_it_further()
    {
        var keys = await CreateAgedEntriesAsync(1);
        var first = _cache.GetAsync("0");
        _time.Advance(TimeSpan.FromMinutes(10));
        Assert.NotNull(await first);

        var second = _cache.GetAsync("0");
        Assert.Equal(1, _puts);
        _writable.SetResult();

        Assert.NotNull(await second);
        await AssertStoredAfterAsync(keys, minutes: 19);
    }

    [Fact]
    public async Task Refresh_should_fail_unless_its_extension_is_stored()
    {
        await CreateAgedEntriesAsync(2);
        var slow = _cache.RefreshAsync("0");
        _time.Advance(TimeSpan.FromSeconds(5));
        await Assert.ThrowsAsync<AkkaKvTimeoutException>(() => slow);

        _writeFailure = new Forbidden("The user may not write.");
        _writable.SetResult();
        await Assert.ThrowsAsync<AkkaKvAccessException>(() => _cache.RefreshAsync("1"));
        Assert.NotNull(await _cache.GetAsync("1"));
    }

    [Fact]
    public async Task Set_and_removal_should_win_over_sent_and_queued_rewrites()
    {
        var keys = await CreateAgedEntriesAsync(300);
        var refreshes = Task.WhenAll(keys.Select(key => _cache.RefreshAsync(key)));
        foreach (var pair in keys.Chunk(2))
        {
            await _other.SetStringAsync(pair[0], "new", Sliding);
            await _other.RemoveAsync(pair[1]);
        }

        _writable.SetResult();
        await Eventually.CompletesAsync(refreshes, "the refreshes");

        foreach (var pair in keys.Chunk(2))
        {
            Assert.Equal("new", await _cache.GetStringAsync(pair[0]));
            Assert.Null(await _cache.GetAsync(pair[1]));
        }
    }

    [Fact]
    public async Task Rewrite_that_loses_to_a_shorter_extension_should_be_repeated()
    {
        var keys = await CreateAgedEntriesAsync(1);
        var refresh = _cache.RefreshAsync("0");
        var now = _time.GetUtcNow();
        _time.AdjustTime(now.AddMinutes(-10));
        await _other.RefreshAsync("0");
        _time.AdjustTime(now);

        _writable.SetResult();
        await refresh;

        await AssertStoredAfterAsync(keys, minutes: 19);
    }

    [Fact]
    public async Task Full_queue_should_reject_only_new_keys()
    {
        await using var store = new InMemoryAkkaKv();
        var now = _time.GetUtcNow().ToUnixTimeMilliseconds();
        var entry = CacheEntry.Set(now - 500, CacheEntry.Never, window: 1000, default);
        var key = "a"u8.ToArray();
        await store.SendAsync(ClusterCache.PutOf(key, entry, now));
        var found = (Found)await store.SendAsync(new Get(key));
        var queue = new RewriteQueue(Gated(store), _time, keyLimit: 1);

        var rewrite = queue.Add(key, found, entry, now);

        Assert.Same(rewrite, queue.Add(key, found, entry, now));
        await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => queue.Add("b"u8.ToArray(), found, entry, now));
        _writable.SetResult();
        Assert.Null(await rewrite);
        Assert.Null(queue.PendingReadOf(key));
    }

    private InterceptingClient Gated(InMemoryAkkaKv store) => new(store)
    {
        Intercept = async request =>
        {
            if (request is not Put) return await store.SendAsync(request);
            Interlocked.Increment(ref _puts);
            await _writable.Task;
            return _writeFailure ?? await store.SendAsync(request);
        },
    };

    private async Task<string[]> CreateAgedEntriesAsync(int count)
    {
        var keys = Enumerable.Range(0, count).Select(number => $"{number}").ToArray();
        foreach (var key in keys) await _other.SetStringAsync(key, "session", Sliding);
        _time.Advance(TimeSpan.FromMinutes(15));
        return keys;
    }

    private async Task AssertStoredAfterAsync(string[] keys, int minutes)
    {
        _time.Advance(TimeSpan.FromMinutes(minutes));
        foreach (var key in keys) Assert.Equal("session", await _other.GetStringAsync(key));
    }
}
