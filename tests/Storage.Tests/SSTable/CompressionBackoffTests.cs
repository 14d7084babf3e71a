using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

public sealed class CompressionBackoffTests
{
    [Theory]
    [InlineData(CompressionBackoff.Failures - 1, CompressionBackoff.Failures - 1)]
    [InlineData(CompressionBackoff.Failures, CompressionBackoff.SampleInterval)]
    public void Compression_should_pause_after_a_series_of_failures_and_resume_with_the_next_sample(int randomBlocks, int uncompressed)
    {
        var options = new StorageOptions();
        var files = new FaultInjectionFileSystem();
        files.CreateDirectory("/store");
        using var writer = new TableWriter(files, "/store", number: 1, smallestSequence: 0, options);
        var (random, sizes) = (new Random(1), new List<long>());
        for (byte block = 0; block < 100; block++)
        {
            var (value, before) = (new byte[options.BlockBytes], writer.Bytes);
            if (block < randomBlocks) random.NextBytes(value);
            writer.Add([block], sequence: 0, RowKind.Put, value);
            sizes.Add(writer.Bytes - before);
        }

        Assert.Equal(uncompressed, sizes.Count(size => size > options.BlockBytes));
    }
}
