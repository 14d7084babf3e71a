using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What every replica holds of a key.</summary>
/// <param name="Ring">The ring that named the replicas.</param>
/// <param name="Token">The key's token.</param>
/// <param name="Replicas">The owners, then the possible stand-ins, in the order in which a coordinator would ask them.</param>
internal sealed record Explained(Ring Ring, Token Token, ImmutableArray<ExplainedReplica> Replicas);

/// <summary>What one replica holds of a key.</summary>
/// <param name="Member">The replica's node.</param>
/// <param name="IsOwner">False for a possible stand-in.</param>
/// <param name="Reply">The replica's answer; null if none came in time.</param>
internal sealed record ExplainedReplica(RingMember Member, bool IsOwner, ReplicaReply? Reply);

/// <summary>Asks every replica of a key what it holds, to show it to an operator. Unlike a read it repairs nothing.</summary>
/// <remarks>At most <see cref="KeysAtOnce"/> keys are looked up at the same time; further ones wait.</remarks>
/// <param name="self">This node. The possible stand-ins of its data centre come first.</param>
/// <param name="ask">Sends a request to one replica.</param>
internal sealed class KeyExplainer(ReplicaId self, AskReplica ask)
{
    private const int KeysAtOnce = 64;

    private static readonly SemaphoreSlim _places = new(KeysAtOnce);

    /// <summary>Asks the replicas of one key, all at once.</summary>
    /// <param name="ring">Names the replicas.</param>
    /// <param name="key">The key.</param>
    /// <param name="limit">How long to wait for the slowest replica.</param>
    public async Task<Explained> ExplainAsync(Ring ring, ReadOnlyMemory<byte> key, TimeSpan limit)
    {
        await _places.WaitAsync().ConfigureAwait(false);
        try
        {
            var token = Token.Of(key.Span);
            var partition = ring.PartitionOf(token);
            using var late = new CancellationTokenSource(limit);
            var owners = ring.OwnersOf(partition).Select(owner => AskAsync(owner, isOwner: true));
            var fallbacks = ring.FallbacksOf(partition, ring.DataCenterOf(self)).Select(other => AskAsync(other, isOwner: false));
            return new Explained(ring, token, [.. await Task.WhenAll(owners.Concat(fallbacks)).ConfigureAwait(false)]);

            async Task<ExplainedReplica> AskAsync(RingMember member, bool isOwner)
            {
                try
                {
                    return new ExplainedReplica(member, isOwner, await ask(member.ReplicaId, new ReplicaRead(key), late.Token).ConfigureAwait(false));
                }
                catch (OperationCanceledException)
                {
                    return new ExplainedReplica(member, isOwner, null);
                }
            }
        }
        finally
        {
            _places.Release();
        }
    }
}
