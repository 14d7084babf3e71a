using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A key's state on every replica.</summary>
/// <param name="Ring">The ring used to locate the replicas.</param>
/// <param name="Token">The key's token.</param>
/// <param name="Replicas">The owners, then the fallback nodes, in the order that a coordinator would try them.</param>
internal sealed record Explained(Ring Ring, Token Token, ImmutableArray<ExplainedReplica> Replicas);

/// <summary>A key's state on one replica.</summary>
/// <param name="Member">The replica's node.</param>
/// <param name="IsOwner">False for a fallback node.</param>
/// <param name="Reply">The replica's response; null if it timed out.</param>
internal sealed record ExplainedReplica(RingMember Member, bool IsOwner, ReplicaReply? Reply);

/// <summary>Reads a key from every replica, for diagnostics. Unlike a normal read, it performs no read repair.</summary>
/// <remarks>At most <see cref="KeysAtOnce"/> keys are read concurrently; further lookups wait.</remarks>
/// <param name="self">This node. Fallback nodes in its data center are listed first.</param>
/// <param name="ask">Sends a request to one replica.</param>
internal sealed class KeyExplainer(ReplicaId self, SendToReplica ask)
{
    private const int KeysAtOnce = 64;

    private static readonly SemaphoreSlim _slots = new(KeysAtOnce);

    /// <summary>Reads one key from all of its replicas in parallel.</summary>
    /// <param name="ring">The ring used to locate the replicas.</param>
    /// <param name="key">The key.</param>
    /// <param name="limit">How long to wait for the slowest replica.</param>
    public async Task<Explained> ExplainAsync(Ring ring, ReadOnlyMemory<byte> key, TimeSpan limit)
    {
        await _slots.WaitAsync().ConfigureAwait(false);
        try
        {
            var token = Token.Of(key.Span);
            var partition = ring.PartitionOf(token);
            using var timeout = new CancellationTokenSource(limit);
            var owners = ring.OwnersOf(partition).Select(owner => AskAsync(owner, isOwner: true));
            var fallbacks = ring.FallbacksOf(partition, ring.DataCenterOf(self)).Select(other => AskAsync(other, isOwner: false));
            return new Explained(ring, token, [.. await Task.WhenAll(owners.Concat(fallbacks)).ConfigureAwait(false)]);

            async Task<ExplainedReplica> AskAsync(RingMember member, bool isOwner)
            {
                try
                {
                    var reply = await ask(member.ReplicaId, new ReplicaRead(key), timeout.Token).ConfigureAwait(false);
                    return new ExplainedReplica(member, isOwner, reply);
                }
                catch (OperationCanceledException)
                {
                    return new ExplainedReplica(member, isOwner, null);
                }
            }
        }
        finally
        {
            _slots.Release();
        }
    }
}
