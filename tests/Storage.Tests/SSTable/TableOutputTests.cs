using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

public sealed class TableOutputTests
{
    [Theory]
    [InlineData(5_000)]
    [InlineData(TableOutput.PieceBytes)]
    [InlineData(4 * TableOutput.PieceBytes)]
    public void Blocks_should_reach_the_file_unchanged_and_in_aligned_pieces(int largestBlock) => Seeded.Run(5, seed =>
    {
        var random = new Random(seed);
        var content = new byte[12 * TableOutput.PieceBytes + random.Next(2)];
        random.NextBytes(content);
        var file = new RecordingFile();

        using var output = new TableOutput(file, bypassesCache: false);
        while (output.Length < content.Length)
        {
            var offset = (int)output.Length;
            var bytes = Math.Min(random.Next(1, largestBlock + 1), content.Length - offset);
            content.AsSpan(offset, bytes).CopyTo(output.Reserve(bytes + random.Next(100)));
            output.Advance(bytes);
        }

        output.Finish();

        Assert.True(content.AsSpan().SequenceEqual([.. file.Appends.SelectMany(bytes => bytes)]));
        Assert.All(file.Appends.SkipLast(1), bytes => Assert.Equal(0, bytes.Length % TableOutput.PieceBytes));
        Assert.Equal(content.Length, file.SyncedBytes);
    });

    [Theory]
    [InlineData(int.MaxValue, 2 * TableOutput.PieceBytes + DirectIO.BlockBytes)]
    [InlineData(1, TableOutput.PieceBytes)]
    [InlineData(0, 0)]
    public void Data_should_bypass_the_cache_until_the_file_rejects_that(int acceptedAppends, int directBytes)
    {
        var content = new byte[(2 * TableOutput.PieceBytes) + 5_000 + 100_000];
        new Random(1).NextBytes(content);
        var file = new RecordingFile { AcceptedDirectAppends = acceptedAppends };

        using var output = new TableOutput(file, bypassesCache: true);
        foreach (var block in content[..^100_000].Chunk(5_000))
            Write(block);
        output.BeginMetadata();
        Write(content[^100_000..]);
        output.Finish();

        Assert.True(content.AsSpan().SequenceEqual([.. file.Appends.SelectMany(bytes => bytes)]));
        Assert.Equal(directBytes, file.DirectBytes);
        Assert.Equal(content.Length, file.SyncedBytes);

        void Write(byte[] block)
        {
            block.CopyTo(output.Reserve(block.Length));
            output.Advance(block.Length);
        }
    }

    [Fact]
    public void Outputs_should_not_share_a_buffer_after_a_repeated_disposal()
    {
        var earlier = new TableOutput(new RecordingFile(), bypassesCache: false);
        earlier.Reserve(1);
        earlier.Dispose();
        earlier.Dispose();

        using var one = new TableOutput(new RecordingFile(), bypassesCache: false);
        using var other = new TableOutput(new RecordingFile(), bypassesCache: false);

        Assert.False(one.Reserve(1).Overlaps(other.Reserve(1)));
    }

    private sealed class RecordingFile : IWritableFile, IDirectWrites
    {
        public List<byte[]> Appends { get; } = [];

        public long Length { get; private set; }

        public long SyncedBytes { get; private set; }

        public int AcceptedDirectAppends { get; init; }

        public long DirectBytes { get; private set; }

        public void BypassCache() => throw new NotSupportedException();

        public bool TryAppendDirect(ReadOnlySpan<byte> blocks)
        {
            Assert.Equal(0, blocks.Length % DirectIO.BlockBytes);
            if (Appends.Count >= AcceptedDirectAppends)
                return false;

            Append(blocks);
            DirectBytes += blocks.Length;
            return true;
        }

        public void Append(ReadOnlySpan<byte> bytes)
        {
            Appends.Add(bytes.ToArray());
            Length += bytes.Length;
        }

        public bool Allocate(long bytes) => false;

        public void Truncate() => throw new NotSupportedException();

        public void Sync() => SyncedBytes = Length;

        public void Dispose()
        {
        }
    }
}
