using System.Collections.Concurrent;
using k8s;
using k8s.Models;

namespace AkkaKv.Deployment.Tests;

/// <summary>The end of one run of a container.</summary>
/// <param name="Pod">The pod's name.</param>
/// <param name="Code">The exit code.</param>
/// <param name="WasDeleted">Whether the pod was being deleted. If not, the container ended by itself or failed a probe.</param>
internal sealed record ContainerExit(string Pod, int Code, bool WasDeleted);

/// <summary>What the agent shares with its pod workers.</summary>
internal sealed record AgentContext(IKubernetes Api, PodNetwork Network, string Folder, ClusterLog Log)
{
    /// <summary>The images that pods can use, by name and tag.</summary>
    public ConcurrentDictionary<string, ContainerImage> Images { get; } = new();

    public ClusterDns Dns { get; } = new();

    public ConcurrentQueue<ContainerExit> Exits { get; } = new();
}

/// <summary>
/// Stands in for the kubelets of several machines, and for the cluster's DNS server and volume provisioner. It polls the API server, and
/// runs each scheduled pod as a local process. The real scheduler and controllers decide which pods exist and where.
/// </summary>
/// <remarks>It does not enforce resource limits, seccomp profiles or network policies, and it supports one container per pod.</remarks>
internal sealed class NodeAgent(AgentContext context) : IAsyncDisposable
{
    private const int Machines = 6;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(300);

    private readonly VolumeProvisioner _volumes = new(context.Api, Path.Combine(context.Folder, "volumes"));
    private readonly PeriodicTimer _polls = new(PollInterval);

    /// <summary>The worker of every pod so far, by the pod's UID.</summary>
    private readonly ConcurrentDictionary<string, PodWorker> _workers = new();
    private Task _polling = Task.CompletedTask;
    private volatile IList<V1Pod> _pods = [];
    private volatile IList<V1EndpointSlice> _slices = [];

    /// <summary>The pods at the last poll.</summary>
    public IList<V1Pod> Pods => _pods;

    public async Task StartAsync()
    {
        await _volumes.RegisterAsync();
        for (var number = 0; number < Machines; number++) await RegisterMachineAsync($"machine-{number}", $"zone-{(char)('a' + (number % 3))}");
        _polling = PollAsync();
    }

    /// <summary>The addresses to which a service sent traffic at the last poll.</summary>
    public string[] EndpointsOf(string service) =>
    [
        .. _slices.Where(slice => slice.GetLabel("kubernetes.io/service-name") == service).SelectMany(slice => slice.Endpoints ?? [])
            .Where(endpoint => endpoint.Conditions.Ready == true).Select(endpoint => endpoint.Addresses[0]),
    ];

    public PodWorker WorkerOf(string pod) => _workers.Values.Single(worker => worker.Name == pod && !worker.Completion.IsCompleted);

    /// <summary>Throws the exception that stopped the agent or one of its workers, if there is one.</summary>
    public void ThrowIfFailed() =>
        _workers.Values.Select(worker => worker.Completion).Append(_polling).FirstOrDefault(task => task.IsFaulted)?.GetAwaiter().GetResult();

    public async ValueTask DisposeAsync()
    {
        _polls.Dispose();
        await _polling.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(_workers.Values.Select(worker => worker.PowerOffAsync())).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task RegisterMachineAsync(string name, string zone)
    {
        var resources = new Dictionary<string, ResourceQuantity> { ["cpu"] = new("4"), ["memory"] = new("8Gi"), ["pods"] = new("110") };
        var labels = new Dictionary<string, string> { ["kubernetes.io/hostname"] = name, ["topology.kubernetes.io/zone"] = zone };
        await context.Api.CoreV1.CreateNodeAsync(new V1Node
        {
            Metadata = new() { Name = name, Labels = labels },
            Status = new() { Capacity = resources, Allocatable = resources, Conditions = [new() { Type = "Ready", Status = "True" }] },
        });
        // A new machine is tainted as not ready. The controller that would lift the taint needs heartbeats, so it does not run here.
        await context.Api.CoreV1.PatchNodeAsync(new V1Patch("""{"spec":{"taints":null}}""", V1Patch.PatchType.MergePatch), name);
    }

    private async Task PollAsync()
    {
        while (await _polls.WaitForNextTickAsync())
        {
            await _volumes.ProvisionAsync();
            _slices = (await context.Api.DiscoveryV1.ListEndpointSliceForAllNamespacesAsync()).Items;
            context.Dns.Update(_slices);
            var pods = (await context.Api.CoreV1.ListPodForAllNamespacesAsync()).Items;
            foreach (var pod in pods.Where(pod => pod.Spec.NodeName is not null))
                _workers.GetOrAdd(pod.Uid(), _ => new PodWorker(context, pod)).Update(pod);
            // A forced deletion does not wait for the kubelet.
            foreach (var (_, worker) in _workers.Where(worker => pods.All(pod => pod.Uid() != worker.Key))) _ = worker.PowerOffAsync();
            _pods = pods;
        }
    }
}
