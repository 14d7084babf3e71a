using AkkaKv.Storage;

namespace AkkaKv.Node.Tests;

public sealed class StoreScanTests
{
    [Fact]
    public void Scan_that_ends_early_should_release_every_store()
    {
        var (opened, released) = (0, 0);

        var rows = StoreScan.Of([.. new IStorageEngine[3]], _ => RowsFrom(opened++)).Take(4).ToList();

        Assert.Equal([0, 1, 2, 3], rows.Select(row => (int)row.Key.Span[0]));
        Assert.Equal(3, released);

        IEnumerable<StorageRow> RowsFrom(int first)
        {
            try
            {
                for (var key = first; key < 30; key += 3) yield return new StorageRow(new[] { (byte)key }, default);
            }
            finally
            {
                released++;
            }
        }
    }
}
