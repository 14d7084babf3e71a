namespace AkkaKv.Node.Tests;

/// <summary>Reads endless sequences, such as watches, with a time limit.</summary>
internal static class StreamReading
{
    public static async Task<T> NextAsync<T>(this IAsyncEnumerator<T> items)
    {
        Assert.True(await Eventually.CompletesAsync(items.MoveNextAsync().AsTask(), "the next item"), "The sequence has ended.");
        return items.Current;
    }

    /// <summary>Reads up to and including the first item that matches.</summary>
    public static async Task<List<T>> UntilAsync<T>(this IAsyncEnumerator<T> items, Func<T, bool> isLast)
    {
        List<T> read = [];
        do read.Add(await items.NextAsync());
        while (!isLast(read[^1]));
        return read;
    }
}
