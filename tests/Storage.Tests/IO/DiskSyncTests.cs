using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

public sealed class DiskSyncTests
{
    /// <summary>Linux cannot sync the null device, so this is a real failure of the system call.</summary>
    [LinuxFact("a device that cannot be synced")]
    public void Failed_sync_should_throw()
    {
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
        var failure = Assert.Throws<IOException>(() => DiskSync.Directory(Path.Combine(Path.GetTempPath(), Guid.NewGuid().ToString())));

        Assert.False(DiskSync.IsUnsupported(failure.HResult));
    }
}
