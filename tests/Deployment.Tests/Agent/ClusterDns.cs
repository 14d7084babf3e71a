using System.Diagnostics;
using System.Globalization;
using k8s.Models;

namespace AkkaKv.Deployment.Tests;

/// <summary>Stands in for the cluster's DNS server and kube-proxy, with a hosts file in each pod that follows the EndpointSlices.</summary>
/// <remarks>
/// Changes appear after a delay, as they do behind a DNS cache. A pod's name therefore resolves to its previous address, or not at all,
/// while the pod starts. A service's name resolves to its ready pods instead of a virtual address.
/// </remarks>
internal sealed class ClusterDns
{
    private static readonly TimeSpan Delay = TimeSpan.FromSeconds(
        int.Parse(Environment.GetEnvironmentVariable("AKKAKV_KUBERNETES_DNS_SECONDS") ?? "5", CultureInfo.InvariantCulture));

    private readonly Lock _lock = new();
    private readonly Queue<(long At, string Records)> _pending = [];

    /// <summary>Each pod's own entries, by the path of its hosts file.</summary>
    private readonly Dictionary<string, string> _files = [];
    private string _records = "";

    /// <summary>Writes a pod's resolver configuration into the directory that the pod has at <c>/etc</c>.</summary>
    public void Serve(V1Pod pod, string address, string directory)
    {
        Directory.CreateDirectory(directory);
        File.WriteAllText(Path.Combine(directory, "nsswitch.conf"), "hosts: files\n");
        var host = pod.Spec.Hostname ?? pod.Name();
        var names = pod.Spec.Subdomain is { } subdomain ? $"{host}.{subdomain}.{pod.Namespace()}.svc.cluster.local {host}" : host;
        var file = Path.Combine(directory, "hosts");
        lock (_lock)
        {
            _files[file] = $"127.0.0.1 localhost\n{address} {names}\n";
            Write(file);
        }
    }

    public void Update(IEnumerable<V1EndpointSlice> slices)
    {
        lock (_lock)
        {
            _pending.Enqueue((Stopwatch.GetTimestamp(), string.Concat(slices.SelectMany(RecordsOf).Order(StringComparer.Ordinal))));
            var before = _records;
            while (_pending.TryPeek(out var oldest) && Stopwatch.GetElapsedTime(oldest.At) >= Delay) _records = _pending.Dequeue().Records;
            if (_records == before) return;
            foreach (var file in _files.Keys) Write(file);
        }
    }

    private static IEnumerable<string> RecordsOf(V1EndpointSlice slice)
    {
        var service = $"{slice.GetLabel("kubernetes.io/service-name")}.{slice.Namespace()}.svc";
        foreach (var endpoint in (slice.Endpoints ?? []).Where(endpoint => endpoint.Conditions.Ready == true))
        {
            yield return $"{endpoint.Addresses[0]} {service}.cluster.local {service} {slice.GetLabel("kubernetes.io/service-name")}\n";
            if (endpoint.Hostname is { } host) yield return $"{endpoint.Addresses[0]} {host}.{service}.cluster.local {host}.{service}\n";
        }
    }

    private void Write(string file)
    {
        File.WriteAllText($"{file}.new", _files[file] + _records);
        File.Move($"{file}.new", file, overwrite: true);
    }
}
