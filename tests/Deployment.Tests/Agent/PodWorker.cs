using System.Diagnostics;
using k8s.Models;

namespace AkkaKv.Deployment.Tests;

/// <summary>Runs one pod, from its assignment to a machine until it finishes or is deleted.</summary>
internal sealed class PodWorker
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>The kubelet's initial back-off. It applies from the second restart on, and does not grow here.</summary>
    private static readonly TimeSpan BackOff = TimeSpan.FromSeconds(10);

    private readonly AgentContext _agent;
    private readonly string _folder;
    private volatile V1Pod _pod;
    private volatile Container? _container;
    private volatile bool _hasLostPower;

    public PodWorker(AgentContext agent, V1Pod pod)
    {
        _agent = agent;
        _pod = pod;
        _folder = Path.Combine(agent.Folder, "pods", pod.Uid());
        Completion = Task.Run(RunAsync);
    }

    public string Name => _pod.Name();

    public Task Completion { get; }

    private bool IsDeleted => _pod.DeletionTimestamp() is not null;

    /// <summary>Passes on the API server's current version of the pod.</summary>
    public void Update(V1Pod pod) => _pod = pod;

    /// <summary>Disconnects the pod and then kills it, so that its peers see no connection close. Nothing is reported to the API server.</summary>
    public Task PowerOffAsync()
    {
        _hasLostPower = true;
        return Completion;
    }

    /// <inheritdoc cref="Container.ExecAsync"/>
    public Task<(int ExitCode, string Output, string Error)> ExecAsync(string[] command, string input) => _container!.ExecAsync(command, input);

    private async Task RunAsync()
    {
        var image = _agent.Images[_pod.Spec.Containers.Single().Image];
        var plan = new ContainerPlan(
            _pod, Path.Combine(_folder, "rootfs"), image, await PodEnvironment.OfAsync(_agent.Api, _pod, image),
            await PodVolumes.PrepareAsync(_agent.Api, _pod, Path.Combine(_folder, "volumes")));
        PodStatusReporter status;
        await using (var sandbox = await Sandbox.CreateAsync(plan.Environment["HOSTNAME"]))
        {
            var address = await _agent.Network.ConnectAsync(sandbox);
            _agent.Dns.Serve(_pod, address, Path.Combine(plan.Root, "etc"));
            _agent.Log.Write($"{Name} starts {plan.Spec.Image} on {_pod.Spec.NodeName} at {address}");
            status = new PodStatusReporter(_agent.Api, _pod, address);
            await RunContainersAsync(plan, sandbox, address, status);
        }

        using var polls = new PeriodicTimer(PollInterval);
        while (!IsDeleted && !_hasLostPower) await polls.WaitForNextTickAsync();
        if (!_hasLostPower) await status.RemoveAsync();
    }

    /// <summary>Runs the container, and restarts it as the pod's restart policy requires.</summary>
    private async Task RunContainersAsync(ContainerPlan plan, Sandbox sandbox, string address, PodStatusReporter status)
    {
        using var polls = new PeriodicTimer(PollInterval);
        for (var restarts = 0; ; restarts++)
        {
            using var container = new Container(plan, sandbox, _agent.Log.FileOf(Name));
            _container = container;
            await status.RunningAsync(container, restarts, isReady: false);
            await SuperviseAsync(container, sandbox, address, status, restarts);
            if (_hasLostPower) return;

            _agent.Log.Write($"{Name} exited with {container.ExitCode}");
            _agent.Exits.Enqueue(new ContainerExit(Name, container.ExitCode, IsDeleted));
            var mustRestart = _pod.Spec.RestartPolicy == "Always" || (_pod.Spec.RestartPolicy == "OnFailure" && container.ExitCode != 0);
            if (mustRestart && !IsDeleted)
            {
                await status.RestartingAsync(restarts);
                var waiting = Stopwatch.StartNew();
                while (restarts > 0 && waiting.Elapsed < BackOff && !IsDeleted && !_hasLostPower) await polls.WaitForNextTickAsync();
                if (_hasLostPower) return;
                if (!IsDeleted) continue;
            }

            await status.FinishedAsync(container.ExitCode, restarts);
            return;
        }
    }

    /// <summary>Reports readiness until the container exits. Stops it if the pod is deleted or a probe fails.</summary>
    private async Task SuperviseAsync(Container container, Sandbox sandbox, string address, PodStatusReporter status, int restarts)
    {
        await using var prober = new Prober(_pod.Spec.Containers.Single(), address);
        using var polls = new PeriodicTimer(PollInterval);
        Stopwatch? stopping = null;
        while (!container.Exited.IsCompleted && await polls.WaitForNextTickAsync())
        {
            var grace = _pod.Metadata.DeletionGracePeriodSeconds ?? _pod.Spec.TerminationGracePeriodSeconds;
            if (_hasLostPower)
            {
                await sandbox.IpAsync("link", "set", "eth0", "down");
                await container.SignalAsync("KILL");
            }
            else if (stopping?.Elapsed.TotalSeconds > grace)
            {
                await container.SignalAsync("KILL");
            }
            else if (stopping is null && (IsDeleted || prober.HasFailed))
            {
                _agent.Log.Write($"{Name} gets SIGTERM, because {(IsDeleted ? "it was deleted" : "a probe failed")}");
                stopping = Stopwatch.StartNew();
                await container.SignalAsync("TERM");
            }
            else if (prober.IsReady != status.IsReady)
            {
                await status.RunningAsync(container, restarts, !status.IsReady);
                _agent.Log.Write($"{Name} is {(status.IsReady ? "ready" : "not ready")}");
            }
        }
    }
}
