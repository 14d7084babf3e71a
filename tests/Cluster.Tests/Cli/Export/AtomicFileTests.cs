namespace AkkaKv.Cli.Tests;

public sealed class AtomicFileTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Failed_file_sync_should_keep_the_old_file()
    {
        await Assert.ThrowsAsync<IOException>(() => ReplaceAsync(new FailingSync(1)));

        Assert.Equal("old", await File.ReadAllTextAsync(Assert.Single(Directory.GetFiles(_folder.Path))));
    }

    [Fact]
    public async Task Failed_directory_sync_should_fail_the_export()
    {
        var failure = await Assert.ThrowsAsync<CliException>(() => ReplaceAsync(new FailingSync(2)));

        Assert.Equal(ExitCode.Failed, failure.ExitCode);
        Assert.Contains("may not survive a power failure", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(13)] // EACCES
    [InlineData(22)] // EINVAL
    public async Task Directory_that_does_not_permit_a_sync_should_still_receive_the_file(int error)
    {
        await ReplaceAsync(new FailingSync(2, error));

        Assert.Equal("new", await File.ReadAllTextAsync(_folder["out"]));
    }

    private async Task ReplaceAsync(IFileSync sync)
    {
        await using var file = new AtomicFile(_folder.Write("out", "old"), sync);
        file.Stream.Write("new"u8);
        await file.CompleteAsync();
    }
}
