namespace AkkaKv.Storage.Tests;

public sealed class DiskSyncTests
{
    /// <summary>Linux cannot sync the null device, so this is a real failure of the system call.</summary>
    [Fact]
    public void Failed_sync_should_throw()
    {
        if (!OperatingSystem.IsLinux()) return;
        using var device = File.OpenHandle("/dev/null", FileMode.Open, FileAccess.Write, FileShare.ReadWrite);

        var whole = Assert.Throws<IOException>(() => DiskSync.File(device, "device"));
        var data = Assert.Throws<IOException>(() => DiskSync.FileData(device, "device"));

        Assert.StartsWith("fsync of device failed: ", whole.Message, StringComparison.Ordinal);
        Assert.StartsWith("fdatasync of device failed: ", data.Message, StringComparison.Ordinal);
        Assert.True(DiskSync.IsUnsupported(whole.HResult));
    }

    [Fact]
    public void Sync_of_a_missing_directory_should_throw()
    {
        if (OperatingSystem.IsWindows()) return;

        var failure = Assert.Throws<IOException>(() => DiskSync.Directory(Path.Combine(Path.GetTempPath(), Guid.NewGuid().ToString())));

        Assert.False(DiskSync.IsUnsupported(failure.HResult));
    }
}
