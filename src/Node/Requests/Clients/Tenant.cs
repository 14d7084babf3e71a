using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Identifies a user or, for clients without a login, an address. Exactly one of the two is set.</summary>
internal readonly record struct TenantId(string? User, string? Address);

/// <summary>The unit of fairness, rate limits and statistics: all connections of one user, or of one address. Thread-safe.</summary>
internal sealed class Tenant(TenantId id, long createdAt)
{
    private const int Stripes = 8;

    /// <summary>Connections on different event loops would contend for a single counter.</summary>
    private readonly UsageCounter?[] _counters = new UsageCounter?[Stripes];
    private readonly Lock _gate = new();
    private volatile AccessPolicy? _policy;
    private volatile RateLimiter? _limiter;
    private double _slowLogFullAt;

    public TenantId Id => id;

    public FairShare Share { get; } = new();

    /// <summary>Guarded by the <see cref="ClientRegistry"/>.</summary>
    public UsageRates Rates { get; } = new(createdAt);

    /// <summary>True once the registry has forgotten this tenant, so that connections must look it up again.</summary>
    public bool IsRetired { get; set; }

    /// <summary>The state of the tenant's token bucket in the <see cref="SlowLog"/>, which guards it.</summary>
    public ref double SlowLogFullAt => ref _slowLogFullAt;

    public Usage Total => _counters.Aggregate(default(Usage), (sum, counter) => sum + (counter?.Total ?? default));

    public UsageCounter CounterOf(long connection) =>
        LazyInitializer.EnsureInitialized(ref _counters[connection % Stripes], static () => new UsageCounter());

    /// <summary>Returns null if the policy sets no limit. A changed limit forgives any debt.</summary>
    public RateLimiter? LimiterUnder(AccessPolicy? policy)
    {
        if (ReferenceEquals(policy, _policy)) return _limiter;
        lock (_gate)
        {
            var limit = id.User is { } name && policy is { Mode: not AccessMode.Off } ? policy.Find(name)?.Limit ?? default : default;
            if (limit == default) _limiter = null;
            else if (_limiter?.Limit != limit) _limiter = new RateLimiter(limit);
            _policy = policy;
            return _limiter;
        }
    }
}
