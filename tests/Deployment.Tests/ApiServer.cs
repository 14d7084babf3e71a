using System.Globalization;
using System.Security.Cryptography;
using AkkaKv.Testing;
using k8s;

namespace AkkaKv.Deployment.Tests;

/// <summary>
/// A local Kubernetes API server and its etcd. It validates and stores objects like a real cluster, but runs no workloads without a
/// <see cref="NodeAgent"/>. Available only if the programs are installed.
/// </summary>
public sealed class ApiServer : IAsyncLifetime
{
    private static readonly string[] Needed = ["etcd", "kube-apiserver", "kubectl"];

    /// <summary>The controllers that the manifests rely on. The others would only use CPU, or expect a real kubelet.</summary>
    private static readonly string[] Controllers =
    [
        "statefulset", "disruption", "endpointslice", "job", "cronjob", "garbagecollector", "serviceaccount", "root-ca-cert-publisher",
        "persistentvolume-binder", "pvc-protection", "ttl-after-finished",
    ];

    private static readonly TimeSpan StartLimit = TimeSpan.FromMinutes(3);

    private readonly string _folder = Directory.CreateTempSubdirectory("akkakv-kubernetes-").FullName;
    private readonly List<ChildProcess> _processes = [];
    private readonly string _token = RandomNumberGenerator.GetHexString(32);
    private readonly int _port = LoopbackPorts.Reserve();

    /// <summary>The address on which the API server listens.</summary>
    public string Address { get; init; } = "127.0.0.1";

    /// <summary>A kubeconfig file with full access.</summary>
    public string ConfigFile => $"{_folder}/config";

    private string Server => $"https://{Address}:{Text(_port)}";

    public async Task InitializeAsync()
    {
        if (ExternalPrograms.SkipReason(Needed) is not null) return;
        var (store, peers) = (Url(), Url());
        Run("etcd", $"--data-dir={_folder}/etcd", "--unsafe-no-fsync", $"--listen-client-urls={store}", $"--advertise-client-urls={store}",
            $"--listen-peer-urls={peers}", $"--initial-advertise-peer-urls={peers}", $"--initial-cluster=default={peers}");

        // The signing key for service account tokens.
        using var key = RSA.Create(2048);
        await File.WriteAllTextAsync($"{_folder}/key.pem", key.ExportRSAPrivateKeyPem());
        await File.WriteAllTextAsync($"{_folder}/tokens.csv",
            $"{_token},tests,1,system:masters\n{_token}-controllers,system:kube-controller-manager,2,system:masters\n");
        Run("kube-apiserver", $"--etcd-servers={store}", $"--cert-dir={_folder}/certificates",
            $"--bind-address={Address}", $"--advertise-address={Address}", "--endpoint-reconciler-type=none", $"--secure-port={Text(_port)}",
            "--authorization-mode=RBAC", $"--token-auth-file={_folder}/tokens.csv",
            "--service-account-issuer=https://kubernetes.default.svc", $"--service-account-key-file={_folder}/key.pem",
            $"--service-account-signing-key-file={_folder}/key.pem", "--service-cluster-ip-range=10.0.0.0/24");

        await WriteConfigAsync(ConfigFile, _token);
        await WriteConfigAsync($"{_folder}/controllers", $"{_token}-controllers");
        await UntilAsync("the API server is ready", async () => (await TryAsync("get", "--raw=/readyz")).ExitCode == 0);
    }

    /// <summary>Starts the controller manager and the scheduler, neither of which listens on a port.</summary>
    public void StartControllers()
    {
        Run("kube-scheduler", $"--kubeconfig={ConfigFile}", "--leader-elect=false", "--secure-port=0");
        StartControllerManager();
    }

    /// <summary>Starts only the controller manager, under the user name that it has in a real cluster.</summary>
    public void StartControllerManager() => Run(
        "kube-controller-manager", $"--kubeconfig={_folder}/controllers", "--leader-elect=false", "--secure-port=0",
        $"--controllers={string.Join(',', Controllers)}", $"--root-ca-file={_folder}/certificates/apiserver.crt",
        $"--flex-volume-plugin-dir={_folder}/plugins");

    /// <summary>Creates a client with full access.</summary>
    public IKubernetes Connect() =>
        new Kubernetes(new KubernetesClientConfiguration { Host = Server, AccessToken = _token, SkipTlsVerify = true });

    public async Task DisposeAsync()
    {
        foreach (var process in _processes) await process.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>Runs kubectl, which must succeed without a warning.</summary>
    /// <returns>The command's output.</returns>
    public async Task<string> KubectlAsync(params string[] arguments)
    {
        var (exitCode, output, error) = await TryAsync(arguments);
        Assert.True(exitCode == 0 && error.Length == 0, $"kubectl {string.Join(' ', arguments)}: {error}");
        return output;
    }

    /// <summary>Runs kubectl.</summary>
    public Task<(int ExitCode, string Output, string Error)> TryAsync(params string[] arguments) => TryAsync("", arguments);

    /// <summary>Runs kubectl with text on standard input.</summary>
    public Task<(int ExitCode, string Output, string Error)> TryAsync(string input, string[] arguments)
    {
        var start = Command.StartInfo("kubectl", arguments);
        // kubectl keeps its cache in the home directory.
        (start.Environment["KUBECONFIG"], start.Environment["HOME"]) = (ConfigFile, _folder);
        return Command.TryRunAsync(start, input);
    }

    /// <summary>Runs Helm against this server.</summary>
    public Task<(int ExitCode, string Output, string Error)> TryHelmAsync(params string[] arguments) =>
        Command.TryRunAsync(Chart.Helm(ConfigFile, arguments));

    /// <summary>Runs Helm, which must succeed.</summary>
    public async Task HelmAsync(params string[] arguments)
    {
        var (exitCode, _, error) = await TryHelmAsync(arguments);
        Assert.True(exitCode == 0, $"helm {string.Join(' ', arguments)}: {error}");
    }

    /// <summary>Polls until a condition holds.</summary>
    public Task UntilAsync(string what, Func<Task<bool>> condition) => Eventually.HoldsAsync(StartLimit, () =>
    {
        if (_processes.Find(process => !process.IsRunning) is { } exited) Assert.Fail($"A server exited before {what}:\n{exited.Log}");
        return condition();
    }, what);

    private Task WriteConfigAsync(string path, string token) => File.WriteAllTextAsync(path, $$"""
        apiVersion: v1
        kind: Config
        clusters: [{ name: local, cluster: { server: "{{Server}}", insecure-skip-tls-verify: true } }]
        users: [{ name: tests, user: { token: {{token}} } }]
        contexts: [{ name: local, context: { cluster: local, user: tests } }]
        current-context: local
        """);

    private void Run(params string[] command) => _processes.Add(new ChildProcess(command));

    private static string Url() => $"http://127.0.0.1:{Text(LoopbackPorts.Reserve())}";

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
