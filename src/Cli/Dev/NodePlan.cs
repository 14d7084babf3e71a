using System.Globalization;
using AkkaKv.Storage;

namespace AkkaKv.Cli;

/// <summary>The folder and ports of one node of a local cluster.</summary>
internal sealed record NodePlan(string Name, string Folder, int HttpPort, int RemotePort)
{
    public string ConfigPath => Path.Combine(Folder, "node.conf");

    public string LogPath => Path.Combine(Folder, "node.log");

    public string DataDirectory => Path.Combine(Folder, "data");

    /// <summary>True if the node has data from a previous run.</summary>
    public bool HasData => Directory.Exists(DataDirectory);

    /// <summary>True if the data contains a ring, meaning that the node was a member when it stopped (src/Node/FORMAT.md).</summary>
    public bool HasRing => File.Exists(Path.Combine(DataDirectory, "ring")) && !IsRetired;

    /// <summary>
    /// True if the node appears to have left the cluster: its data has been moved aside, or will be at the next start. This also happens
    /// after a disk loss, where the node keeps its place in the ring, so only the cluster can confirm it.
    /// </summary>
    public bool SeemsToHaveLeft => IsRetired || (HasData && !HasRing && Directory.EnumerateDirectories(DataDirectory, "aside-*").Any());

    private bool IsRetired => File.Exists(Path.Combine(DataDirectory, "retired"));

    /// <summary>
    /// Renames the data directory of a node that has left the cluster, so that the next node with its name starts empty. Nothing is
    /// deleted.
    /// </summary>
    public void MoveDataAside()
    {
        if (!Directory.Exists(DataDirectory)) return;
        var place = 1;
        while (Directory.Exists(Aside(place))) place++;
        DirectoryEntries.RenameDirectory(DataDirectory, Aside(place));

        string Aside(int number) => string.Create(CultureInfo.InvariantCulture, $"{DataDirectory}-left-{number}");
    }

    public Uri HttpAddress => new(string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{HttpPort}"));

    public string AkkaAddress => string.Create(CultureInfo.InvariantCulture, $"akka.tcp://akkakv@127.0.0.1:{RemotePort}");

    public string SeedAddress => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{RemotePort}");
}
