using System.Collections.Immutable;

namespace AkkaKv.Node;

/// <summary>
/// Tracks when each finding began. Updated every few seconds by <see cref="FindingsActor"/> and on each status request. Thread-safe.
/// </summary>
internal sealed class FindingLog(TimeProvider time)
{
    private readonly Lock _gate = new();

    /// <summary>The findings from the last update, by kind and subject, with their start times.</summary>
    private Dictionary<(string Kind, string Subject), (string Progress, DateTimeOffset Since)> _begun = [];

    /// <summary>Records and returns the findings of a view, which is null while the node has no ring.</summary>
    public ImmutableArray<Finding> Update(ClusterView? view) => Take(view is null ? [] : Findings.Of(view));

    /// <summary>Records the current findings. Returns those that have lasted long enough to report, with their start times.</summary>
    public ImmutableArray<Finding> Take(IEnumerable<Finding> findings)
    {
        var now = time.GetUtcNow();
        var due = ImmutableArray.CreateBuilder<Finding>();
        lock (_gate)
        {
            var begun = new Dictionary<(string Kind, string Subject), (string Progress, DateTimeOffset Since)>();
            foreach (var finding in findings)
            {
                var key = (finding.Kind, finding.Subject);
                var since = finding.Since
                    ?? (_begun.TryGetValue(key, out var before) && before.Progress == finding.Progress ? before.Since : now);
                begun[key] = (finding.Progress, since);
                if (now - since >= finding.MinimumDuration) due.Add(finding with { Since = since });
            }

            _begun = begun;
        }

        return due.ToImmutable();
    }
}
