using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>Rules that make strong keys ordinary, and take effect once the transactions on those keys have finished.</summary>
/// <param name="Rules">All rules after the change.</param>
/// <param name="KnownInEpoch">The epoch of the ring which recorded that every member rejects new transactions; 0 until then.</param>
internal sealed record DeferredRules(ImmutableArray<ConflictRule> Rules, long KnownInEpoch = 0);
