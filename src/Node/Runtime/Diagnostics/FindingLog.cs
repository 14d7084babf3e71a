using System.Collections.Immutable;

namespace AkkaKv.Node;

/// <summary>
/// Remembers since when each finding holds. Looked at every few seconds (<see cref="FindingsActor"/>), and whenever an operator asks. Any thread.
/// </summary>
internal sealed class FindingLog(TimeProvider time)
{
    private readonly Lock _gate = new();

    /// <summary>The findings of the latest look, by kind and subject, with the time when each began.</summary>
    private Dictionary<(string Kind, string Subject), (string Progress, DateTimeOffset Since)> _begun = [];

    /// <summary>Takes the findings that hold now. Returns those that have lasted long enough, each with its time.</summary>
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
                var since = finding.Since ?? (_begun.TryGetValue(key, out var before) && before.Progress == finding.Progress ? before.Since : now);
                begun[key] = (finding.Progress, since);
                if (now - since >= finding.Patience) due.Add(finding with { Since = since });
            }

            _begun = begun;
        }

        return due.ToImmutable();
    }
}
