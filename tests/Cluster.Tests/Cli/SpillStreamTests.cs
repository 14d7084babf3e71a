namespace AkkaKv.Cli.Tests;

public sealed class SpillStreamTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Only_large_data_should_need_the_directory()
    {
        using var data = new SpillStream(_folder["missing"], memoryLimitBytes: 4);
        data.Write([1, 2, 3, 4]);

        var failure = Assert.Throws<CliException>(() => data.Write([5]));

        Assert.StartsWith($"Cannot write a temporary file in {_folder["missing"]}", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Large_data_should_be_read_back_and_leave_no_file()
    {
        var read = new byte[6];
        using (var data = new SpillStream(_folder.Path, memoryLimitBytes: 4))
        {
            data.Write([1, 2, 3]);
            data.Write([4, 5, 6]);
            data.Position = 0;
            data.ReadExactly(read);
        }

        Assert.Equal([1, 2, 3, 4, 5, 6], read);
        Assert.Empty(Directory.GetFiles(_folder.Path));
    }
}
