namespace AkkaKv.Cluster.Tests;

/// <summary>A test that mounts a small tmpfs in its own temporary folder. It is skipped if the process lacks the privileges.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class MountFactAttribute : FactAttribute
{
    private static readonly Lazy<bool> CanMount = new(() =>
    {
        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess) return false;
        var folder = Directory.CreateTempSubdirectory("akkakv-");
        var canMount = Command.Succeeds("sh", "-c", "mount -t tmpfs -o size=1m tmpfs \"$0\" && umount \"$0\"", folder.FullName);
        folder.Delete();
        return canMount;
    });

    public MountFactAttribute()
    {
        if (!CanMount.Value) Skip = "File systems cannot be mounted: this test requires Linux and root.";
    }
}
