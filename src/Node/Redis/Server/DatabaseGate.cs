namespace AkkaKv.Node;

/// <summary>Refuses commands on the keys of a database until its rule is in effect (<see cref="RedisRules"/>). Thread-safe.</summary>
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
            latest = new Refusals(ring, [.. databases.Select(each => Decide(ring, each))]);
            _latest = latest;
        }

        return latest.ByDatabase[database];
    }

    /// <summary>The error is <c>LOADING</c>, because client libraries wait and retry after it.</summary>
    private RespValue? Decide(Ring ring, int database)
    {
        if (RedisRules.PolicyOf(ring.Document.ConflictRules, settings, database) is not { } policy)
        {
            var command = RedisRules.StrongRuleOf(settings, database).Command;
            return RespValue.Error(
                $"LOADING Database {database} has no consistency rule. A node adds a strong one after it starts, if it reaches a majority. "
                + $"If this error persists, run `{command}`, then `akkakv cluster commit`.");
        }

        if (!ConflictPolicies.IsBecoming(policy)) return null;
        return RespValue.Error(
            $"LOADING The strong rule of database {database} is not in effect yet. It needs every node to be up. "
            + "Run `akkakv cluster rules` to see what it is waiting for.");
    }

    private sealed record Refusals(Ring Ring, RespValue?[] ByDatabase);
}
