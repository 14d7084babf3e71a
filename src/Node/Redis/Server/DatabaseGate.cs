using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Remembers which databases a ring closes to commands (<see cref="RedisRules"/>). Thread-safe.</summary>
internal sealed class DatabaseGate(RedisSettings settings)
{
    private volatile Refusals? _latest;

    /// <summary>The error for commands on a database's keys; null if they may run.</summary>
    public RespValue? RefusalOf(Ring ring, int database)
    {
        var latest = _latest;
        if (latest is null || !ReferenceEquals(latest.Ring, ring))
        {
            var databases = Enumerable.Range(0, settings.Prefixes.Length);
            latest = new Refusals(ring, [.. databases.Select(each => RedisRules.RefusalOf(ring.Document.ConflictRules, settings, each))]);
            _latest = latest;
        }

        return latest.ByDatabase[database];
    }

    private sealed record Refusals(Ring Ring, RespValue?[] ByDatabase);
}
