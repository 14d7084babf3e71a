using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

public sealed class TransientScanTests
{
    [Theory]
    [InlineData(1, "", "")]
    [InlineData(2, "shared prefix 020", "shared prefix 170")]
    [InlineData(3, "100", "shared prefix 1")]
    public async Task Transient_scan_should_return_the_newest_rows_of_all_tables(int seed, string from, string until)
    {
        var random = new Random(seed);
        var model = new SortedDictionary<string, string>(StringComparer.Ordinal);
        await using var store = Rows.Open(new FaultInjectionFileSystem());
        for (var write = 1; write <= 650; write++)
        {
            var key = $"{(random.Next(2) == 0 ? "shared prefix " : "")}{random.Next(200):D3}";
            if (random.Next(4) == 0 && model.Remove(key))
                await store.DeleteAsync(key);
            else
                await store.PutAsync(key, model[key] = new string((char)('a' + (write % 26)), random.Next(5 * write)));
            if (write % 100 == 0)
                await store.FlushAsync();
        }

        Assert.Equal(
            model.Select(row => (row.Key, row.Value)).Where(row => IsBelow(row.Key, until) && string.CompareOrdinal(row.Key, from) >= 0),
            store.ScanTransient(Rows.Bytes(from), Rows.Bytes(until)).Select(row => (Rows.Text(row.Key), Rows.Text(row.Value))));

        static bool IsBelow(string key, string bound) => bound == "" || string.CompareOrdinal(key, bound) < 0;
    }
}
