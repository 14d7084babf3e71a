using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;

namespace AkkaKv.Cli;

/// <summary>Keeps all requests of a command in one cluster, although some of its servers may belong to another. Thread-safe.</summary>
/// <remarks>
/// The cluster is the one that the user named, or else that of most servers, or else that of the first response. Every request names it,
/// so that a node of another cluster executes nothing. Such a node counts as unreachable, unless no other server is left.
/// Since 0.5.0, a node that has a ring also names its cluster in each response. This is how earlier releases are detected.
/// </remarks>
/// <param name="servers">All servers, in the user's order.</param>
/// <param name="expected">The cluster that the user named; null for none.</param>
internal sealed class ClusterPin(IReadOnlyList<Uri> servers, Guid? expected)
{
    public const string EnvironmentVariable = "AKKAKV_CLUSTER_ID";

    private const string Header = "X-AkkaKv-Cluster-Id";
    private const string AnyCluster = "*";
    private const string NextStep = $"Remove the outdated address, or name the cluster with --cluster-id or {EnvironmentVariable}.";

    /// <summary>How long a command waits for servers that neither respond nor fail, in all and after the first response.</summary>
    private static readonly TimeSpan SurveyLimit = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StragglerLimit = TimeSpan.FromMilliseconds(250);

    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<Uri, Guid> _clusters = new();
    private readonly ConcurrentDictionary<Uri, bool> _unsupported = new();
    private readonly bool _isNamed = expected is not null;
    private Task? _survey;
    private Guid? _pinned = expected;
    private bool _isAmbiguous;

    private delegate Task<HttpResponseMessage> Send(HttpRequestMessage request, CancellationToken cancellationToken);

    public HttpMessageHandler Wrap(HttpMessageHandler inner) => new Handler(this, inner);

    private async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, Send send, CancellationToken cancellationToken)
    {
        // Health checks are about one node, whichever cluster it belongs to.
        var server = servers.Where(server => IsFor(request.RequestUri!, server)).MaxBy(server => server.AbsolutePath.Length);
        if (server is null || IsFor(request.RequestUri!, new Uri(server, "health/"))) return await send(request, cancellationToken);
        lock (_gate) _survey ??= servers.Count > 1 || _isNamed ? SurveyAsync(send) : Task.CompletedTask;
        await _survey.WaitAsync(cancellationToken);
        if (_isAmbiguous && request.Method != HttpMethod.Get)
            throw new CliException(ExitCode.Failed, $"The servers belong to different clusters: {Describe()}.", NextStep, "WrongCluster");

        if (_unsupported.ContainsKey(server)) throw UnsupportedRelease(server, mayHaveChanged: false);
        ThrowIfForeign(server);
        request.Headers.Remove(Header);
        request.Headers.Add(Header, Pin(null)?.ToString() ?? AnyCluster);
        var response = await send(request, cancellationToken);
        if (await IsUnsupportedAsync(server, response, send, cancellationToken))
        {
            response.Dispose();
            throw UnsupportedRelease(server, mayHaveChanged: request.Method != HttpMethod.Get);
        }

        if (!response.Headers.TryGetValues(Header, out var ids) || !Guid.TryParse(ids.First(), out var clusterId))
            return response;
        if (Pin(clusterId) == clusterId || response.StatusCode != HttpStatusCode.MisdirectedRequest) return response;
        response.Dispose();
        _clusters[server] = clusterId;
        throw FailureAt(server, clusterId);
    }

    /// <summary>The header is also missing if a proxy responds or the node has no ring, so a second request decides.</summary>
    private async Task<bool> IsUnsupportedAsync(Uri server, HttpResponseMessage response, Send send, CancellationToken cancellationToken)
    {
        if (response.Headers.Contains(Header) || response.StatusCode >= HttpStatusCode.InternalServerError) return false;
        if (!_clusters.ContainsKey(server)) await AskAsync(server, send, cancellationToken);
        return _unsupported.ContainsKey(server);
    }

    private static CliException UnsupportedRelease(Uri server, bool mayHaveChanged) => new(
        ExitCode.Failed,
        $"{server.Authority} runs a release before 0.5.0, which this version of akkakv does not support."
        + (mayHaveChanged ? " The node may have executed the request." : ""),
        $"Upgrade the cluster, or use the akkakv of its release. If the node is newer, make its proxy forward the header {Header}.",
        "UnsupportedRelease");

    /// <summary>Returns the command's cluster, which becomes the given one if there is none yet.</summary>
    private Guid? Pin(Guid? clusterId)
    {
        lock (_gate) return _pinned ??= clusterId;
    }

    private bool IsForeign(Uri server) => _clusters.TryGetValue(server, out var clusterId) && Pin(null) is { } own && own != clusterId;

    private void ThrowIfForeign(Uri server)
    {
        if (IsForeign(server)) throw FailureAt(server, _clusters[server]);
    }

    private Exception FailureAt(Uri server, Guid clusterId) => servers.All(IsForeign)
        ? new CliException(
            ExitCode.Failed, $"No server belongs to the cluster {Pin(null)}: {Describe()}.",
            $"Check --server and --cluster-id, or {ServerSet.EnvironmentVariable} and {EnvironmentVariable}.", "WrongCluster")
        : new HttpRequestException(HttpRequestError.ConnectionError, $"{server.Authority} belongs to another cluster, {clusterId}");

    /// <summary>Asks all servers for their cluster, and pins that of the majority. Without one, only reads go to the first's.</summary>
    private async Task SurveyAsync(Send send)
    {
        using var limit = new CancellationTokenSource(SurveyLimit);
        var pending = servers.Select(server => AskAsync(server, send, limit.Token)).ToList();
        while (pending.Count > 0 && Majority() is null)
        {
            pending.Remove(await Task.WhenAny(pending));
            if (!_clusters.IsEmpty) limit.CancelAfter(StragglerLimit);
        }

        var isComplete = !limit.IsCancellationRequested;
        await limit.CancelAsync();
        if (_isNamed || servers.FirstOrDefault(_clusters.ContainsKey) is not { } first) return;
        _isAmbiguous = Majority() is null && _clusters.Values.Distinct().Count() > 1;
        // A server that was too slow to be counted keeps its precedence.
        if (isComplete || _isAmbiguous || first == servers[0]) Pin(Majority() ?? _clusters[first]);
    }

    private Guid? Majority() => _clusters.Values.GroupBy(id => id).FirstOrDefault(cluster => 2 * cluster.Count() > servers.Count)?.Key;

    private async Task AskAsync(Uri server, Send send, CancellationToken cancellationToken)
    {
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(server, "./lanes"));
            request.Headers.Add(Header, AnyCluster);
            Access.None.Authorize(request.Headers, server, "/lanes");
            using var response = await send(request, cancellationToken);
            if (!response.IsSuccessStatusCode) return;
            using var json = JsonDocument.Parse(await response.Content.ReadAsByteArrayAsync(cancellationToken));
            var clusterId = json.RootElement.GetProperty("clusterId").GetGuid();
            if (!response.Headers.Contains(Header)) _unsupported[server] = true;
            _clusters[server] = clusterId;
        }
        catch (Exception error) when (error is HttpRequestException or IOException or OperationCanceledException or JsonException
            or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            // The command's own request reports what is wrong with this server.
        }
    }

    private string Describe() =>
        string.Join(", ", servers.Where(_clusters.ContainsKey).Select(server => $"{server.Authority} belongs to {_clusters[server]}"));

    private static bool IsFor(Uri target, Uri server) =>
        target.Authority == server.Authority && target.AbsolutePath.StartsWith(server.AbsolutePath, StringComparison.Ordinal);

    private sealed class Handler(ClusterPin pin, HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            pin.SendAsync(request, base.SendAsync, cancellationToken);
    }
}
