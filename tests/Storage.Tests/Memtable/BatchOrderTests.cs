namespace AkkaKv.Storage.Tests;

public sealed class BatchOrderTests
{
    [Fact]
    public void Keys_with_several_long_prefixes_should_be_sorted()
    {
        string[] prefixes = ["application:cart:item:", "application:session:", "invoice/2026/customer/"];
        string[] keys = [.. Enumerable.Range(0, 300).Select(number => $"{prefixes[number % 3]}{number * 7919 % 1000:000}"), "~state"];

        Assert.Equal(keys.Order(StringComparer.Ordinal), Sort(keys).Select(index => keys[index]));
    }

    [Fact]
    public void Every_row_of_a_repeated_key_should_be_returned_once()
    {
        string[] keys = ["b", .. Enumerable.Repeat("a", 100)];

        Assert.Equal(Enumerable.Range(0, keys.Length), Sort(keys).Order());
    }

    private static IEnumerable<int> Sort(string[] keys)
    {
        var batch = new WriteBatch();
        foreach (var key in keys)
            batch.Put(key, "");
        return new BatchOrder().Sort(batch).ToArray().Select(row => row.Index);
    }
}
