using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// The parts of a node that belong to the process and outlive its actor systems. This type opens and closes them in the right order; each actor gets
/// only those that it uses.
/// </summary>
internal sealed class NodeParts : IAsyncDisposable, IDisposable
{
    private NodeParts(NodeContext context, NodeDisk disk, PeerMemories memories)
    {
        Context = context;
        Disk = disk;
        Peers = new PeerTable(context, disk, memories);
        Traffic = new Traffic(context, disk);
        Life = new NodeLife(context, disk, Peers);
        Administration = new Administration(context.Time);
        disk.Directory.Purges.PartitionAround = context.PartitionAround;
        disk.Gate.Ring = () => context.Ring;
        NodeGauges.Show(this);
    }

    /// <summary>Who the node is, its settings, clocks, meters and ring.</summary>
    public NodeContext Context { get; }

    /// <summary>The data directory and its stores.</summary>
    public NodeDisk Disk { get; }

    /// <summary>The other nodes, and which of them can be asked.</summary>
    public PeerTable Peers { get; }

    /// <summary>The requests of clients: threads, limits, load.</summary>
    public Traffic Traffic { get; }

    /// <summary>The phases from the start to the stop.</summary>
    public NodeLife Life { get; }

    /// <summary>What operators see and control.</summary>
    public Administration Administration { get; }

    /// <summary>Opens the data directory and its stores.</summary>
    /// <exception cref="NodeStartException">The directory cannot be used.</exception>
    public static NodeParts Open(NodeSettings settings, IFileSystem files, TimeProvider time, NodeMeters? meters = null)
    {
        meters ??= new NodeMeters(settings.Name);
        var directory = DataDirectory.Open(files, settings.DataDirectory, settings.Name, settings.Loops);
        NodeDisk? disk = null;
        try
        {
            var context = new NodeContext(settings, directory.ReplicaId, new ClockWatch(time), meters, time);
            var ring = directory.ReadRing();
            if (ring is not null && NodeFeatures.Obstacle(ring) is { } obstacle) throw new NodeStartException(obstacle);
            disk = NodeDisk.Open(settings, directory, ring, new ExpiryFilter(context.Clocks, meters), files, time);
            var node = new NodeParts(context, disk, new PeerMemories(files, settings.DataDirectory, time));
            RequireDescriptors(node.Traffic.Descriptors);
            // A damaged vote must stop the start, and not an actor later.
            _ = directory.ReadVote();
            if (ring is not null) node.Life.Use(KeptRing(ring, directory, settings));
            return node;
        }
        catch (Exception e) when (e is IOException or StorageException or InvalidDataException or NodeStartException)
        {
            foreach (var store in disk?.Stores ?? []) store.DisposeAsync().AsTask().GetAwaiter().GetResult();
            directory.Dispose();
            meters.Dispose();
            throw e as NodeStartException
                ?? new NodeStartException($"The data directory {settings.DataDirectory} cannot be opened: {e.Message}", e);
        }
    }

    /// <summary>Closes the parts. REQUIRES: the last actor system has ended.</summary>
    public async ValueTask DisposeAsync()
    {
        Life.End();
        Traffic.Dispose();
        Peers.Memories.Save();
        await Disk.DisposeAsync().ConfigureAwait(false);
        Context.Meters.Dispose();
    }

    /// <summary>The same for a host that is disposed synchronously.</summary>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    private static void RequireDescriptors(Descriptors descriptors)
    {
        if (descriptors.Left >= Descriptors.Least) return;
        throw new NodeStartException(
            $"The process may open {descriptors.Limit} files and connections (ulimit -n), and has {descriptors.Left} left when its stores are open; " +
            $"a node needs {Descriptors.Least} more at least, and one for each client. Raise the limit.");
    }

    private static Ring KeptRing(RingDocument document, DataDirectory directory, NodeSettings settings)
    {
        var ring = new Ring(document);
        if (document.ClusterId != directory.ClusterId || ring.MemberOf(directory.ReplicaId) is null)
        {
            throw new NodeStartException(
                $"The files in {settings.DataDirectory} do not belong together: its ring is one of cluster {document.ClusterId} without " +
                $"replica {directory.ReplicaId} of cluster {directory.ClusterId}. Restore the directory as a whole, or start on an empty one.");
        }

        return ring;
    }
}
