using System.Net;

namespace AkkaKv.Cli;

/// <summary>Steers the steps of a ring change to the same node when the server address is a load balancer.</summary>
/// <remarks>
/// Staged changes live on the node that received them, and each step is a separate run of the CLI. All runs therefore choose by the same
/// rule: of the nodes behind the address, the one whose name sorts first. Any other node executes nothing and reports its name.
/// </remarks>
internal sealed class NodeAffinityHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    private const string NodeHeader = "X-AkkaKv-Node";
    private const string FirstMember = "*";

    /// <summary>With this many attempts per node, a random load balancer misses a given node in less than 0.1% of runs.</summary>
    private const int AttemptsPerNode = 12;
    private const int MaximumAttempts = 1200;

    private static readonly string[] Routes = ["/cluster/plan", "/cluster/commit", "/cluster/moves"];

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (!Routes.Any(route => request.RequestUri!.AbsolutePath.Contains(route, StringComparison.Ordinal)))
            return await base.SendAsync(request, cancellationToken);

        var seen = new SortedSet<string>(StringComparer.Ordinal);
        for (var attempts = 0; ; attempts++)
        {
            var searchLimit = Math.Min(AttemptsPerNode * Math.Max(1, seen.Count), MaximumAttempts);
            request.Headers.Remove(NodeHeader);
            request.Headers.Add(NodeHeader, attempts < searchLimit ? FirstMember : seen.Min);
            var response = await base.SendAsync(request, cancellationToken);
            if (response.StatusCode != HttpStatusCode.MisdirectedRequest || attempts >= 2 * searchLimit
                || !response.Headers.TryGetValues(NodeHeader, out var names))
            {
                return response;
            }

            seen.Add(names.First());
            response.Dispose();
        }
    }
}
