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

        using var output = new TableOutput(file);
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

    [Fact]
    public void Outputs_should_not_share_a_buffer_after_a_repeated_disposal()
    {
        var earlier = new TableOutput(new RecordingFile());
        earlier.Reserve(1);
        earlier.Dispose();
        earlier.Dispose();

        using var one = new TableOutput(new RecordingFile());
        using var other = new TableOutput(new RecordingFile());

        Assert.False(one.Reserve(1).Overlaps(other.Reserve(1)));
    }

    private sealed class RecordingFile : IWritableFile
    {
        public List<byte[]> Appends { get; } = [];

        public long Length { get; private set; }

        public long SyncedBytes { get; private set; }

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
