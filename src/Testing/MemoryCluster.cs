using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using AkkaKv.Protocol;

namespace AkkaKv.Testing;

/// <summary>What the replicas of a cluster in memory share: clock, names, and the seal of their contexts.</summary>
/// <param name="time">The clock.</param>
/// <param name="strongPrefixes">The prefixes of strong keys; null to allow locks and counters on ordinary keys.</param>
internal sealed class MemoryCluster(TimeProvider time, byte[][]? strongPrefixes)
{
    private readonly byte[] _contextKey = RandomNumberGenerator.GetBytes(32);
    private ImmutableArray<ReplicaId> _replicas = [];

    public TimeProvider Time { get; } = time;

    public HybridLogicalClock Clock { get; } = new(time);

    /// <summary>Numbers the writes that come without an id.</summary>
    public WriteIdSource WriteIds { get; } = new();

    /// <summary>Knows all replicas that there have been, so that a context stays good after its side was merged.</summary>
    public ContextSeal Seal { get; private set; } = new([], []);

    public bool IsStrong(ReadOnlyMemory<byte> key) => strongPrefixes?.Any(prefix => key.Span.StartsWith(prefix)) == true;

    /// <summary>The refusal of a request that breaks a rule of strong keys; else null.</summary>
    public RequestFailure? CheckStrongRules(ClientRequest request, bool hasMajority)
    {
        var (isStrong, needsStrong) = (IsStrong(request.Key), request is Add or Acquire or Release);
        if (needsStrong && !isStrong && strongPrefixes is not null)
            return new BadRequest("Locks and counters need a strong key, but this is an ordinary key. Pass its prefix to WithStrongPrefixes.");
        return (isStrong || needsStrong) && !hasMajority ? new NotEnoughReplicas(2, 1) : null;
    }

    /// <summary>Adds a replica with the rows of another one; null for none.</summary>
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
