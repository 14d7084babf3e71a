using System.Runtime.CompilerServices;
using k8s;
using k8s.Models;
using Xunit.Abstractions;

namespace AkkaKv.Deployment.Tests;

/// <summary>A Kubernetes cluster on this machine: the real control plane, and a <see cref="NodeAgent"/> that runs the pods.</summary>
internal sealed class TestCluster : IAsyncDisposable
{
    public const string Namespace = "akkakv";

    /// <summary>The environment variable that names a folder in which to keep the logs.</summary>
    private const string LogsVariable = "AKKAKV_KUBERNETES_LOGS";

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    private readonly string _folder = Directory.CreateTempSubdirectory("akkakv-pods-").FullName;
    private readonly ApiServer _server;

    private TestCluster(PodNetwork network, ITestOutputHelper output, string test)
    {
        Network = network;
        Log = new ClusterLog(Path.Combine(Environment.GetEnvironmentVariable(LogsVariable) ?? _folder, test), output);
        _server = new ApiServer { Address = network.HostAddress };
        Context = new AgentContext(_server.Connect(), network, _folder, Log);
        Context.Images["akkakv:latest"] = new ContainerImage(AppContext.BaseDirectory, Files.Root);
        Agent = new NodeAgent(Context);
    }

    public PodNetwork Network { get; }

    public ClusterLog Log { get; }

    public AgentContext Context { get; }

    public NodeAgent Agent { get; }

    public static async Task<TestCluster> StartAsync(ITestOutputHelper output, [CallerMemberName] string test = "")
    {
        var cluster = new TestCluster(await PodNetwork.CreateAsync(), output, test);
        try
        {
            await cluster._server.InitializeAsync();
            cluster._server.StartControllers();
            await cluster.Agent.StartAsync();
            cluster.Log.Write("The control plane is running");
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>A new directory that is deleted with the cluster.</summary>
    public string CreateDirectory(string name) => Directory.CreateDirectory(Path.Combine(_folder, name)).FullName;

    /// <inheritdoc cref="ApiServer.KubectlAsync"/>
    public Task<string> KubectlAsync(params string[] arguments) => _server.KubectlAsync(["-n", Namespace, .. arguments]);

    /// <inheritdoc cref="ApiServer.HelmAsync"/>
    public Task HelmAsync(params string[] arguments) => _server.HelmAsync(["-n", Namespace, .. arguments]);

    /// <summary>Runs a command in a pod. The command must succeed.</summary>
    /// <returns>The command's output.</returns>
    public async Task<string> ExecAsync(string pod, string[] command, string input = "")
    {
        var (exitCode, output, error) = await Agent.WorkerOf(pod).ExecAsync(command, input);
        Assert.True(exitCode == 0, $"'{string.Join(' ', command)}' in {pod} exited with {exitCode}: {output}{error}");
        return output;
    }

    public Task<V1Pod> PodAsync(string name) => Context.Api.CoreV1.ReadNamespacedPodAsync(name, Namespace);

    /// <summary>Polls until a condition holds. A timeout reports the pods, the latest events and the end of each log.</summary>
    public async Task UntilAsync(string what, Func<Task<bool>> holds, Func<string>? describe = null)
    {
        await Eventually.HoldsAsync(Limit, () =>
        {
            Agent.ThrowIfFailed();
            return holds();
        }, what, async () =>
        {
            var events = (await _server.TryAsync("-n", Namespace, "events")).Output.Split('\n').TakeLast(15);
            var pods = await _server.TryAsync("-n", Namespace, "get", "pods", "-o", "wide");
            return $"{describe?.Invoke()}\n{pods.Output}{string.Join('\n', events)}\n{Log.Tails()}";
        });
        Log.Write($"Done: {what}");
    }

    public async ValueTask DisposeAsync()
    {
        await Agent.DisposeAsync();
        Context.Api.Dispose();
        await _server.DisposeAsync();
        await Network.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }
}
