using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Hosting.SBR;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using AkkaKv.Hosting;

namespace AkkaKv.Node.Tests;

/// <summary>An application's own Akka cluster under a network partition, with its leases in a three-node AkkaKv cluster.</summary>
[Soak("nodes")]
public sealed class LeasePartitionTests(StrongKeyCluster store) : IClassFixture<StrongKeyCluster>
{
    private const string Singleton = "singleton";
    private const string Entity = "entity";
    private const string SingletonLease = $"/user/{Singleton}";
    private const string ShardLease = "shop-shard-workers";

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(200);

    private readonly Instances _instances = new();
    private readonly AkkaKvLeaseOptions _lease = new() { KeyPrefix = $"strong/{Guid.NewGuid():N}/" };

    [Fact]
    public async Task Singleton_and_entity_should_never_run_twice_in_a_split_brain()
    {
        _lease.HeartbeatTimeout = TimeSpan.FromSeconds(6);
        await using var first = await StartWorkersAsync("first", null, _lease);
        await using var second = await StartWorkersAsync("second", first, _lease);
        await SplitBrainAsync(first, second);
        await Eventually.HoldsAsync(
            () => (second.WasRefused(SingletonLease) || _instances.RunsOn(Singleton, "second"))
                && (second.WasRefused(ShardLease) || _instances.RunsOn(Entity, "second")),
            "the second side asks for both leases");

        first.DisconnectFromStore();

        await Eventually.HoldsAsync(() => _instances.AllRunOn("second"), "both actors start on the second side");
        Assert.Empty(_instances.Duplicates);
    }

    [Fact]
    public async Task Singleton_and_entity_should_run_twice_in_a_split_brain_without_the_lease()
    {
        await using var first = await StartWorkersAsync("first", null, lease: null);
        await using var second = await StartWorkersAsync("second", first, lease: null);
        await SplitBrainAsync(first, second);

        await Eventually.HoldsAsync(() => _instances.AllRunOn("second"), "both actors start on the second side");
        Assert.Equal([Entity, Singleton], _instances.Duplicates.Order());
    }

    [Fact]
    public async Task Singleton_that_is_slow_to_stop_should_keep_its_lease()
    {
        var askedToStop = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var first = await StartWorkersAsync("first", null, _lease, stopMessage: askedToStop);
        await using var second = await StartWorkersAsync("second", first, _lease);
        // Akka releases the lease at the start of the handover, which the partition then interrupts.
        first.Cluster.Leave(first.Cluster.SelfAddress);
        await Eventually.CompletesAsync(askedToStop.Task, "the singleton gets its termination message");
        await first.PartitionFromAsync(second);
        second.Cluster.Down(first.Cluster.SelfAddress);
        await Eventually.HoldsAsync(() => second.WasRefused(SingletonLease) || !_instances.Duplicates.IsEmpty, "the second side asks for the lease");

        first.System.ActorSelection($"/user/{Singleton}/*").Tell(PoisonPill.Instance);

        await Eventually.HoldsAsync(() => _instances.RunsOn(Singleton, "second"), "the singleton starts on the second side");
        Assert.Empty(_instances.Duplicates);
    }

    [Fact]
    public async Task Node_that_exits_should_hand_over_without_waiting_for_its_leases_to_expire()
    {
        _lease.HeartbeatTimeout = TimeSpan.FromHours(1);
        await using var first = await StartWorkersAsync("first", null, _lease);
        await using var second = await StartWorkersAsync("second", first, _lease);

        await first.ExitAsync();
        KeepAddressingEntity(second);

        await Eventually.HoldsAsync(() => _instances.AllRunOn("second"), "both actors start on the second node");
        Assert.Empty(_instances.Duplicates);
    }

    [Fact]
    public Task Lease_majority_should_keep_the_minority_if_only_it_reaches_the_store() => ResolvePartitionAsync(majorityReachesStore: false);

    [Fact]
    public Task Lease_majority_should_keep_one_side_if_both_reach_the_store() => ResolvePartitionAsync(majorityReachesStore: true);

    private async Task ResolvePartitionAsync(bool majorityReachesStore)
    {
        await using var alone = await StartResolverAsync(null);
        await using var second = await StartResolverAsync(alone);
        await using var third = await StartResolverAsync(alone);
        await ApplicationNode.FormClusterAsync(alone, second, third);
        ApplicationNode[] majority = [second, third];
        if (!majorityReachesStore) Array.ForEach(majority, node => node.DisconnectFromStore());

        await alone.PartitionFromAsync(majority);

        await Eventually.HoldsAsync(
            () => alone.Cluster.IsTerminated
                ? ApplicationNode.AreCluster(majority)
                : ApplicationNode.AreCluster([alone]) && majority.All(node => node.Cluster.IsTerminated),
            "exactly one side remains");
        if (majorityReachesStore) Assert.NotEqual(alone.WasRefused("sbr"), majority.Any(node => node.WasRefused("sbr")));
        else Assert.False(alone.Cluster.IsTerminated);
    }

    /// <summary>Makes each side remove the other, which is the worst that a downing policy or an operator can do.</summary>
    private static async Task SplitBrainAsync(ApplicationNode first, ApplicationNode second)
    {
        await first.PartitionFromAsync(second);
        first.Cluster.Down(second.Cluster.SelfAddress);
        second.Cluster.Down(first.Cluster.SelfAddress);
        await Task.WhenAll(ApplicationNode.FormClusterAsync(first), ApplicationNode.FormClusterAsync(second));
        KeepAddressingEntity(second);
    }

    /// <summary>An entity starts when it gets a message. The message is repeated, because the region may still route to the old node.</summary>
    private static void KeepAddressingEntity(ApplicationNode node) =>
        node.System.Scheduler.ScheduleTellRepeatedly(TimeSpan.Zero, RetryInterval, node.Actors.Get<ShardRegion>(), Entity, ActorRefs.NoSender);

    private async Task<ApplicationNode> StartWorkersAsync(string name, ApplicationNode? seed, AkkaKvLeaseOptions? lease, object? stopMessage = null)
    {
        var node = await ApplicationNode.StartAsync(store.Connect(), seed, new ClusterOptions(), akka => akka
            .AddHocon("akka.cluster { downing-provider-class = \"\", run-coordinated-shutdown-when-down = off }", HoconAddMode.Prepend)
            .WithAkkaKvLease(_lease)
            .WithSingleton<Worker>(
                Singleton, Props.Create(() => new Worker(Singleton, name, _instances)),
                new ClusterSingletonOptions { LeaseImplementation = lease, LeaseRetryInterval = RetryInterval, TerminationMessage = stopMessage })
            .WithShardRegion<ShardRegion>(
                "workers", id => Props.Create(() => new Worker(id, name, _instances)), HashCodeMessageExtractor.Create(1, message => message as string),
                new ShardOptions { LeaseImplementation = lease, LeaseRetryInterval = RetryInterval, StateStoreMode = StateStoreMode.DData }));
        if (seed is null) node.Actors.Get<ShardRegion>().Tell(Entity);
        await ApplicationNode.FormClusterAsync(seed is null ? [node] : [seed, node]);
        await Eventually.HoldsAsync(() => _instances.AllRunOn("first"), "both actors run on the first node");
        return node;
    }

    private Task<ApplicationNode> StartResolverAsync(ApplicationNode? seed) => ApplicationNode.StartAsync(
        store.Connect(), seed, new ClusterOptions { SplitBrainResolver = new LeaseMajorityOption { LeaseImplementation = _lease } },
        akka => akka.WithAkkaKvLease(_lease)
            .AddHocon("akka.cluster.split-brain-resolver { stable-after = 1s, down-all-when-unstable = off }", HoconAddMode.Prepend));

    /// <summary>The running workers of all nodes.</summary>
    private sealed class Instances
    {
        private readonly List<(string Name, string Node)> _running = [];

        /// <summary>The workers that started while another instance was running.</summary>
        public ConcurrentQueue<string> Duplicates { get; } = new();

        public bool AllRunOn(string node) => RunsOn(Singleton, node) && RunsOn(Entity, node);

        public bool RunsOn(string name, string node)
        {
            lock (_running) return _running.Contains((name, node));
        }

        public void Add(string name, string node)
        {
            lock (_running)
            {
                if (_running.Exists(other => other.Name == name)) Duplicates.Enqueue(name);
                _running.Add((name, node));
            }
        }

        public void Remove(string name, string node)
        {
            lock (_running) _running.Remove((name, node));
        }
    }

    private sealed class Worker(string name, string node, Instances instances) : UntypedActor
    {
        protected override void OnReceive(object message) => (message as TaskCompletionSource)?.TrySetResult();

        protected override void PreStart() => instances.Add(name, node);

        protected override void PostStop() => instances.Remove(name, node);
    }
}
