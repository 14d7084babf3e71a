using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// The node components that live as long as the process and outlive actor system restarts. This type opens and closes them in the right
/// order. A component that needs an actor has a handle, to which every new actor system attaches that actor.
/// </summary>
internal sealed class NodeParts : IAsyncDisposable, IDisposable
{
    private NodeParts(NodeContext context, NodeDisk disk, IFileSystem files, IPartitionExchange? jobExchange)
    {
        Context = context;
        Disk = disk;
        Memory = new MemoryAccountant(disk.Memory.RequestBytes);
        Peers = new PeerTable(context, disk, new PeerProgressFile(files, context.Settings.DataDirectory, context.Time))
        {
            QueueMemory = Memory.Open("peer-queues", long.MaxValue),
        };
        Peers.Space.IsReachable = Peers.IsReachable;
        Redis = new RedisLink(context, Peers, Replicas);
        Traffic = new Traffic(context, disk, Memory);
        GeneratedToken = new GeneratedToken(files, context.Settings);
        Lifecycle = new NodeLifecycle(context, disk, Peers, GeneratedToken);
        var memberActors = new MemberActors(Lifecycle, Peers.Addresses);
        Reports = new MemberReports(context, Peers, memberActors.RequestReportAsync);
        Diagnostics = new ClientDiagnostics(context, disk, Peers, Traffic, memberActors);
        Replacement = new MemberReplacement(context, Peers, Reports, RingChanges);
        Findings = new FindingLog(context.Time);
        Explainer = new KeyExplainer(context.Self, Replicas.AskAsync);
        Background = new BackgroundScheduler(context.Settings.Transfers.IsAdaptive ? Traffic.Load.IdleShare : null, context.Time)
        {
            ClientSeconds = Traffic.Load.Seconds,
        };
        Moves = new NodeMoves(new TransferLog(files, disk.Directory.PathOf("transfers")));
        if (Moves.Log.Damage is { } damage) disk.Directory.AddNotice($"{damage} Unfinished partition transfers start over");
        Repairs = new RepairLog(context.Time);
        RepairJobs = new RepairJobsHandle(jobExchange);
        Reclaim = new ReclaimHandle(context, disk, Peers, memberActors.QueryCompactionAsync);
        Backups = new BackupHandle(context, Replicas.AskAsync);
        Feeds = new FeedMonitor(this);
        Declarations = new ClientDeclarations(this);
        Gateway = new RouterGateway(this);
        Transactions = new TransactionsHandle(this);
        Certificates = new NodeCertificates(context.Settings.Security, context.Time);
        Cpu = new CpuMeter(context.Time, () => Environment.CpuUsage.TotalTime);
        Loops = new LoopMeter(context.Time);
        Autoscaler = new AutoscalerStatus(context);
        disk.Directory.Purges.PartitionAround = context.PartitionAround;
        disk.Directory.Purges.IsFormerMember = replica => Pruning.IsFormerMember(context.Ring, replica);
        disk.Gate.Ring = () => context.Ring;
        disk.Gate.HintStatusOf = Peers.HintStatusOf;
        disk.KeyIndexBuildShare = () => Background.ShareOf(WorkClass.Recovery);
        NodeGauges.Show(this);
    }

    /// <summary>The node's identity, settings, clocks, meters and ring.</summary>
    public NodeContext Context { get; }

    /// <summary>The data directory and its stores.</summary>
    public NodeDisk Disk { get; }

    /// <summary>The other nodes and their reachability.</summary>
    public PeerTable Peers { get; }

    /// <summary>Carries published messages and forwarded commands between nodes.</summary>
    public RedisLink Redis { get; }

    /// <summary>The memory that requests hold.</summary>
    public MemoryAccountant Memory { get; }

    /// <summary>The threads, limits and load statistics for client requests.</summary>
    public Traffic Traffic { get; }

    public GeneratedToken GeneratedToken { get; }

    /// <summary>The node's lifecycle.</summary>
    public NodeLifecycle Lifecycle { get; }

    public ReplicaLink Replicas { get; } = new();

    public MemberReports Reports { get; }

    public ClientDiagnostics Diagnostics { get; }

    public MemberReplacement Replacement { get; }

    public FindingLog Findings { get; }

    public KeyExplainer Explainer { get; }

    public RingChanges RingChanges { get; } = new();

    public BackgroundScheduler Background { get; }

    public NodeMoves Moves { get; }

    public RepairLog Repairs { get; }

    public RepairJobsHandle RepairJobs { get; }

    public ReclaimHandle Reclaim { get; }

    public BackupHandle Backups { get; }

    public FeedMonitor Feeds { get; }

    public ClientDeclarations Declarations { get; }

    public RouterGateway Gateway { get; }

    public TransactionsHandle Transactions { get; }

    /// <summary>The certificates of the listeners.</summary>
    public NodeCertificates Certificates { get; }

    /// <summary>The recent CPU use of the process.</summary>
    public CpuMeter Cpu { get; }

    /// <summary>The number of CPUs that count as full utilization. It can be a fraction.</summary>
    public double CpuAllowance { get; } = CpuLimits.OfThisProcess();

    /// <summary>The recent utilization of the event loops.</summary>
    public LoopMeter Loops { get; }

    public AutoscalerStatus Autoscaler { get; }

    /// <summary>Opens watches for clients.</summary>
    public WatchHandle Watches { get; } = new();

    /// <summary>Opens the data directory and its stores.</summary>
    /// <exception cref="NodeStartException">The directory cannot be used.</exception>
    public static NodeParts Open(
        NodeSettings settings, IFileSystem files, TimeProvider time, NodeMeters? meters = null, IPartitionExchange? jobExchange = null)
    {
        if (time == TimeProvider.System) time = LoopClock.Instance;
        files = new LoopCheckedFileSystem(files, BlockingIo.Default);
        meters ??= new NodeMeters(settings.Name);
        // A slow transaction may consist of several steps that are each much faster.
        meters.Delays = new DelayLog((long)Math.Ceiling(settings.Telemetry.SlowRequest.TotalMilliseconds / 5), time);
        var directory = DataDirectory.Open(files, settings.DataDirectory, settings.Name, settings.Loops, settings.Memory.StoreLimit);
        NodeDisk? disk = null;
        try
        {
            var clocks = new ClockMonitor(time) { ExpiryDelayMilliseconds = (long)settings.Reclaim.ExpiryDelay.TotalMilliseconds };
            var context = new NodeContext(settings, directory.ReplicaId, clocks, meters, time);
            var ring = directory.ReadRing();
            if (ring is not null && NodeFeatures.Obstacle(ring, settings.Security) is { } obstacle)
                throw new NodeStartException(obstacle);
            disk = NodeDisk.Open(context, directory, ring, files);
            var node = new NodeParts(context, disk, files, jobExchange);
            RequireDescriptors(node.Traffic.Descriptors);
            // Read the vote now, so that a corrupt one fails startup instead of crashing an actor later.
            _ = directory.ReadVote();
            node.GeneratedToken.Use(ring?.Access);
            if (ring is null) return node;
            var stored = StoredRing(ring, directory, settings);
            if (disk.Ring.Outdated is not null) return node;
            if (UpgradeHold.Applies(ring)) node.Lifecycle.Hold(stored);
            else node.Lifecycle.Use(stored);
            return node;
        }
        catch (Exception e) when (e is IOException or StorageException or InvalidDataException or NodeStartException)
        {
            disk?.CloseStoresAsync().GetAwaiter().GetResult();
            directory.Dispose();
            meters.Dispose();
            throw e as NodeStartException
                ?? new NodeStartException($"The data directory {settings.DataDirectory} cannot be opened: {e.Message}", e);
        }
    }

    /// <summary>Closes the components. Call it only after the last actor system has terminated.</summary>
    public async ValueTask DisposeAsync()
    {
        Lifecycle.End();
        Traffic.Dispose();
        Peers.Progress.Save();
        await Disk.DisposeAsync().ConfigureAwait(false);
        Context.Meters.Log.Flush();
        Context.Meters.Dispose();
    }

    /// <summary>Closes the components for a host that is disposed synchronously.</summary>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    private static void RequireDescriptors(Descriptors descriptors)
    {
        if (descriptors.Left >= Descriptors.Least) return;
        throw new NodeStartException(
            $"The open file limit (ulimit -n) is {descriptors.Limit}, which leaves {descriptors.Left} file descriptors after opening " +
            $"the stores. A node needs at least {Descriptors.Least}, plus one per client. Raise the limit.");
    }

    private static Ring StoredRing(RingDocument document, DataDirectory directory, NodeSettings settings)
    {
        var ring = new Ring(document);
        // The previous process stored its first ring, but failed before it recorded the cluster in its identity.
        if (directory.ClusterId is null && ring.MemberOf(directory.ReplicaId) is not null) directory.WriteRing(document);
        if (document.ClusterId != directory.ClusterId || ring.MemberOf(directory.ReplicaId) is null)
        {
            throw new NodeStartException(
                $"The files in {settings.DataDirectory} do not belong together: the directory is replica {directory.ReplicaId} of " +
                $"cluster {directory.ClusterId}, but its ring (cluster {document.ClusterId}) does not contain that replica. " +
                "Restore the whole directory, or start with an empty one.");
        }

        return ring;
    }
}
