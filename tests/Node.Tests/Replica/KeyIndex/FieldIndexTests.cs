using AkkaKv.Protocol;
using AkkaKv.Testing;
using static AkkaKv.Node.Tests.IndexedFields;
using static AkkaKv.Node.Tests.IndexedStore;

namespace AkkaKv.Node.Tests;

public sealed class FieldIndexTests
{
    private readonly FaultInjectionFileSystem _files = new();

    [Fact]
    public async Task Writes_should_be_visible_at_once_and_leave_no_stale_entries()
    {
        await using var store = Open(_files, fields: [ByUser]);
        store.Settle();
        await store.WriteAsync(ValueOf(["ann", "bob", "ann"]), "key1", "key2", "other");
        Assert.Equal(["ann:key1", "ann:key2", "bob:key1", "bob:key2"], store.Entries(ByUser)!);

        await store.WriteAsync(ValueOf(["bob", "cy"]), "key1");
        await store.DeleteAsync("key2");
        store.Settle();

        Assert.Equal(["bob:key1", "cy:key1"], store.Entries(ByUser)!);
    }

    [Fact]
    public async Task Overwrite_that_keeps_its_terms_should_not_write_to_the_index()
    {
        await using var store = Open(_files, fields: [ByUser]);
        await store.WriteAsync(ValueOf(["ann", "bob"]), "key");
        store.Settle();

        await store.WriteAsync(ValueOf(["bob", "ann"]), "key");

        Assert.Equal(0, store.Index.BacklogBytes);
    }

    [Fact]
    public async Task Build_should_resume_after_a_restart_and_include_concurrent_writes()
    {
        var keys = Keys("key", 160);
        await using (var store = Open(_files))
        {
            await store.WriteAsync(ValueOf(["ann"]), keys);
            store.Index.Declare([ByUser]);
            for (var step = 0; step < 8; step++) store.Index.Maintain();
            await store.WriteAsync(ValueOf(["bob"]), keys[0], keys[^1], "key");
            Assert.Null(store.Entries(ByUser));
            Assert.InRange(store.Index.StatusOf(ByUser.Id).Progress, 0, 0.999);
        }

        await using var reopened = Open(_files, fields: [ByUser]);
        for (var step = 0; step < 4; step++) reopened.Index.Maintain();

        Assert.Equal(1, reopened.Index.StatusOf(ByUser.Id).Progress);
        reopened.Check(ByUser);
    }

    [Fact]
    public async Task Build_should_not_read_the_keys_of_other_prefixes()
    {
        await using var store = Open(_files);
        await store.PutAsync(Keys("other", 500));

        store.Index.Declare([ByUser]);
        store.Index.Maintain();
        store.Index.Maintain();

        Assert.Empty(store.Entries(ByUser)!);
    }

    [Fact]
    public async Task Dropped_index_should_free_its_space_and_leave_the_others()
    {
        var other = ByUser with { Id = 8, Prefix = [.. "key000"u8] };
        await using var store = Open(_files, fields: [ByUser, other]);
        await store.WriteAsync(ValueOf(Keys("user", 20)), Keys("key", 300));
        store.Settle();
        await store.Index.CompactAsync();
        var before = IndexBytes();

        store.Index.Declare([other]);
        store.Settle();
        await store.Index.CompactAsync();

        Assert.Null(store.Entries(ByUser));
        Assert.InRange(IndexBytes(), 1, before / 4);
        store.Check(other);
    }

    [Fact]
    public async Task Index_that_missed_writes_while_undeclared_should_be_built_again()
    {
        await using (var store = Open(_files, fields: [ByUser])) store.Settle();
        await using (var store = Open(_files)) await store.WriteAsync(ValueOf(["ann"]), "key");

        await using var reopened = Open(_files, fields: [ByUser]);

        reopened.Check(ByUser);
    }

    [Fact]
    public async Task Load_that_began_before_the_declaration_should_be_indexed()
    {
        await using var store = Open(_files);
        var bulk = new BulkKeys { Indexes = store.Index.Declared };
        store.Index.Declare([ByUser]);
        store.Settle();

        using (store.BeginLoad(bulk, ValueOf(["ann"]), "key"))
        {
            Assert.Equal(MaintenanceResult.Blocked, store.Index.Maintain());
            await store.WriteUnnotedAsync(ValueOf(["ann"]), "key");
        }

        store.Check(ByUser);
    }

    [Fact]
    public async Task Entries_of_values_that_compaction_has_dropped_should_not_accumulate()
    {
        var now = 1_000_000L;
        await using var store = Open(_files, time: () => now, fields: [ByUser]);
        for (var round = 0; round < 20; round++)
        {
            var keys = Keys($"key{round}/", 20);
            var value = ValueOf([$"user{round}"], expiresAt: now + 1_000);
            await store.WriteAsync(value, keys);
            store.Settle();
            now += 10_000;
            await store.WriteUnnotedAsync(value.WithoutValuesExpiredBy(now), keys);
        }

        var everything = ScanOf() with { Index = ByUser.Id, ExpiredSince = 1 };

        Assert.InRange(store.Index.Read(everything)!.Keys.Count, 1, 40);
        Assert.Empty(store.Entries(ByUser)!);
    }

    [Theory]
    [InlineData(FieldIndex.MaximumTerms, 3, false)]
    [InlineData(FieldIndex.MaximumTerms + 1, 3, true)]
    [InlineData(200, 1_000, true)]
    public async Task Value_past_a_limit_should_be_a_candidate_of_every_query(int terms, int keyLength, bool isUnsorted)
    {
        var key = "key".PadRight(keyLength, 'x');
        await using var store = Open(_files, fields: [ByUser]);
        await store.WriteAsync(ValueOf(Keys("user", terms)), key);
        store.Settle();
        var range = new TermRange(new QueryIndex(ByUser.Name) { EqualTo = "user0199" }).Entries;

        var reply = new KeyScan([store.Index], [], new ReplicaKeyScan(range.From, range.Until, 10, 10_000) { Index = ByUser.Id }).Read();

        var page = Assert.IsType<ReplicaKeys>(reply);
        Assert.Equal(isUnsorted ? [key] : [], TextOf(page.Unsorted));
        Assert.Equal(isUnsorted ? 0 : 1, page.Keys.Length);
    }

    [Fact]
    public async Task Backlog_should_stay_bounded_without_the_worker()
    {
        await using var store = Open(_files, fields: [ByUser], stallBytes: 4_000);
        store.Settle();
        foreach (var key in Keys("key", 10))
        {
            await store.WriteAsync(ValueOf(Keys("user", 50)), key);
            Assert.InRange(store.Index.BacklogBytes, 0, 4_000);
        }

        store.Check(ByUser);
    }

    private long IndexBytes() => _files.ListFiles(IndexDirectory).Where(name => name.EndsWith(".sst", StringComparison.Ordinal))
        .Sum(name => (long)_files.Peek(Path.Combine(IndexDirectory, name)).Length);
}
