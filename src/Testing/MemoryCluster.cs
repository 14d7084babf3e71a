using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using AkkaKv.Protocol;

namespace AkkaKv.Testing;

/// <summary>The state shared by an in-memory cluster's replicas: the clock, replica names, declarations and the context seal.</summary>
/// <param name="time">The clock.</param>
/// <param name="firstRules">The rules with which the cluster starts, besides the default ones.</param>
internal sealed class MemoryCluster(TimeProvider time, IEnumerable<RuleDeclaration> firstRules)
{
    /// <summary>That of a default cluster. It only limits the consistency levels of requests.</summary>
    public const int ReplicationFactor = 3;

    private readonly byte[] _contextKey = RandomNumberGenerator.GetBytes(32);
    private ImmutableArray<ReplicaId> _replicas = [];

    public TimeProvider Time { get; } = time;

    public HybridLogicalClock Clock { get; } = new(time);

    /// <summary>Assigns IDs to writes that have none.</summary>
    public WriteIdSource WriteIds { get; } = new();

    /// <summary>Includes all past replicas, so that a context stays valid after its partition heals.</summary>
    public ContextSeal Seal { get; private set; } = new([], []);

    public MemoryDeclarations Declarations { get; } = new(firstRules);

    public bool IsStrong(ReadOnlyMemory<byte> key) => Declarations.PolicyOf(key) == ConflictPolicy.Strong;

    /// <summary>Returns the failure for a request that violates a rule of strong keys, or null.</summary>
    public RequestFailure? CheckStrongRules(ClientRequest request, bool hasMajority)
    {
        var (isStrong, needsStrong) = (IsStrong(request.Key), request is Add or Acquire or Release);
        if (needsStrong && !isStrong && Declarations.AreEnforced)
        {
            return new BadRequest(
                "Locks and counters need a strong key, but this is an ordinary key. Declare its prefix, or pass it to WithStrongPrefixes.");
        }
        return (isStrong || needsStrong) && !hasMajority ? new NotEnoughReplicas(2, 1) : null;
    }

    /// <summary>Adds a replica that is either empty or a copy of <paramref name="like"/>.</summary>
    public MemoryReplica AddReplica(MemoryReplica? like = null)
    {
        lock (_contextKey)
        {
            _replicas = _replicas.Add(new ReplicaId((ulong)_replicas.Length + 1));
            Seal = new ContextSeal(_contextKey, _replicas);
            var replica = new MemoryReplica(this, _replicas[^1], hasMajority: like is null);
            if (like is not null) replica.Merge(like);
            return replica;
        }
    }

    /// <summary>The name of a replica in printed versions.</summary>
    public static string NameOf(ReplicaId replica) => string.Create(CultureInfo.InvariantCulture, $"memory{replica.Value}");
}
