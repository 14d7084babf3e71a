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

    [Theory]
    [InlineData("a", "b", "a=1")]
    [InlineData("a", "d", "b=")]
    [InlineData("c", "d", "c=2")]
    [InlineData("a", "z", "d=3")]
    [InlineData("e", "z", null)]
    public async Task Search_should_stop_at_the_newest_source_with_a_row_in_the_range(string from, string until, string? expected)
    {
        await using var store = Rows.Open(new FaultInjectionFileSystem());
        foreach (var key in "abcd") await store.PutAsync($"{key}", "1");
        await store.FlushAsync();
        await store.DeleteAsync("b");
        await store.PutAsync("c", "2");
        await store.FlushAsync();
        await store.PutAsync("d", "overwritten");
        await store.PutAsync("d", "3");

        var found = store.FindNewest(Rows.Bytes(from), Rows.Bytes(until));

        Assert.Equal(expected, found is { } row ? $"{Rows.Text(row.Key)}={Rows.Text(row.Value)}" : null);
    }
}
