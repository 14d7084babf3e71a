using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

public sealed class NewestScanTests
{
    [Theory]
    [InlineData(0, "c=3 g=")]
    [InlineData(1, "b= c=3 f=2 g=")]
    [InlineData(2, "a=1 b= c=3 f=2 g=")]
    [InlineData(9, "a=1 b= c=3 f=2 g=")]
    public async Task Scan_should_return_the_newest_row_of_each_key_that_the_newest_runs_hold(int runs, string expected)
    {
        await using var store = Rows.Open(new FaultInjectionFileSystem());
        foreach (var key in "abcdefgh") await store.PutAsync($"{key}", "1");
        await store.FlushAsync();
        await store.DeleteAsync("b");
        foreach (var key in "cef") await store.PutAsync($"{key}", "2");
        await store.FlushAsync();
        await store.PutAsync("c", "overwritten");
        await store.PutAsync("c", "3");
        await store.DeleteAsync("g");

        var rows = store.ScanNewest([(Rows.Bytes("a"), Rows.Bytes("d")), (Rows.Bytes("f"), Rows.Bytes("h"))], runs);

        Assert.Equal(expected, string.Join(' ', rows.Select(row => $"{Rows.Text(row.Key)}={Rows.Text(row.Value)}")));
        Assert.Empty(store.ScanNewest([], runs));
    }
}
