using AkkaKv.Protocol;

namespace AkkaKv.Fuzz;

/// <summary>The body of <c>POST /kv:batch</c>. The node's buffered parser and the client's streaming parser must agree.</summary>
internal sealed class BatchTarget : FuzzTarget
{
    /// <summary>The streaming parser reserves a whole item after its header.</summary>
    public override long FixedAllocationBytes => base.FixedAllocationBytes + LaneInbox.MaximumMergedBytes;

    public override IEnumerable<byte[]> Seeds() => GoldenMessages.All
        .Where(message => message.Kind is MessageKind.Put or MessageKind.Get or MessageKind.Found)
        .Select((message, index) => new LaneItem((ulong)index, message.Kind, TimeSpan.FromSeconds(index), message.Body))
        .Chunk(3)
        .Select(items => BatchFormat.Encode(items).ToArray());

    public override bool Run(byte[] input)
    {
        var streamed = ReadStreamAsync(input).GetAwaiter().GetResult();
        if (!TryParse(() => BatchFormat.Decode(input), out var items))
        {
            Assert.True(streamed is null or { Count: > BatchFormat.MaximumItems });
            return false;
        }

        Assert.NotNull(streamed);
        if (input.Length == 0) return true;
        AssertSameBytes(input, BatchFormat.Encode(items).Span);
        AssertSameBytes(input, BatchFormat.Encode(streamed).Span);
        return true;
    }

    private static async Task<List<LaneItem>?> ReadStreamAsync(byte[] body)
    {
        using var stream = new MemoryStream(body);
        var items = new List<LaneItem>();
        try
        {
            while (await BatchFormat.ReadAsync(stream, CancellationToken.None) is { } item) items.Add(item);
            return items;
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            return null;
        }
    }
}
