namespace AkkaKv.Cli.Tests;

public sealed class TemporaryDevFolderTests
{
    [Fact]
    public void Only_the_directories_of_dead_owners_should_be_deleted()
    {
        using var parent = new TemporaryFolder();
        Create("abandoned", int.MaxValue);
        Create("running", Environment.ProcessId);
        using var locked = new FileStream(Create("locked", int.MaxValue), FileMode.Open, FileAccess.Write, FileShare.None);
        File.Delete(Create("kept", int.MaxValue));

        TemporaryDevFolder.DeleteAbandoned(parent.Path, "akkakv-dev-");

        Assert.Equal(
            ["akkakv-dev-kept", "akkakv-dev-locked", "akkakv-dev-running"],
            Directory.GetDirectories(parent.Path).Select(Path.GetFileName).Order(StringComparer.Ordinal));

        string Create(string name, int processId)
        {
            Directory.CreateDirectory(parent[$"akkakv-dev-{name}"]);
            return parent.Write(Path.Combine($"akkakv-dev-{name}", TemporaryDevFolder.OwnerFile), $"{processId}");
        }
    }
}
