using System.Text;

namespace AkkaKv.Cli.Tests;

public sealed class LateSnapshotsTests
{
    /// <summary>A journal row with a claim and one event, whose sequence number is 9.</summary>
    private static readonly byte[] EventRow = Convert.FromHexString(
        "0a140801121001010101010101010101010101010101121408011210010101010101010101010101010101011a080809120408091200");

    [Fact]
    public async Task Export_should_end_with_the_snapshots_that_its_actors_have_saved_meanwhile()
    {
        KvRow[] scanned = [Row("shop/journal/cart/9", EventRow), Row("shop/snapshot/cart/4"), Row("user/1")];
        KvRow[] current =
        [
            Row("shop/snapshot/cart/4"), Row("shop/snapshot/cart/8"), Row("shop/snapshot/cart/index"), Row("shop/snapshot/newer/1"),
        ];
        var prefixes = new List<string>();
        var snapshots = new LateSnapshots(prefix =>
        {
            prefixes.Add(prefix);
            return current.ToAsyncEnumerable();
        });

        var rows = await snapshots.AppendAsync(scanned.ToAsyncEnumerable(), default).ToListAsync();

        Assert.Equal([.. scanned, current[1]], rows);
        Assert.Equal(["shop/snapshot/"], prefixes);
    }

    [Fact]
    public async Task Export_without_a_journal_should_read_nothing_twice()
    {
        KvRow[] scanned = [Row("diary/journal/anna/1"), Row("diary/snapshot/anna/1")];
        var snapshots = new LateSnapshots(prefix => throw new InvalidOperationException($"The export has read {prefix} again."));

        Assert.Equal(scanned, await snapshots.AppendAsync(scanned.ToAsyncEnumerable(), default).ToListAsync());
    }

    private static KvRow Row(string key, byte[]? value = null) =>
        new(Encoding.UTF8.GetBytes(key), [new KvVersion(value ?? [1], null, null)]);
}
