using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Refuses requests that a replica must not answer because of its disk. Until the disk is known to hold the newest state, it refuses all
/// requests. For lost rows it refuses reads, and writes that would build on them. It accepts records that other owners send for lost
/// ranges, because they are merged with the fetched rows. Strong keys stay refused until the other owners have settled them.
/// </summary>
/// <param name="identity">Whether the disk is accepted.</param>
/// <param name="lost">The lost ranges of each store. The low bits of a token select the store.</param>
internal sealed class ReplicaGate(IdentityCheck identity, ImmutableArray<LostRanges> lost)
{
    /// <summary>The node's ring, which tells the strong keys.</summary>
    public Func<Ring?> Ring { get; set; } = () => null;

    /// <summary>Why a request is refused; null if it is not.</summary>
    public ReplicaRefusal? WhyNot(ReplicaRequest request)
    {
        if (!identity.IsConfirmed) return new ReplicaRefusal(RefusalReason.Unconfirmed, $"the node waits for {identity.WaitingFor}");
        if (WhyUnverified(request) is { } unverified) return unverified;
        foreach (var ranges in lost)
        {
            if (!ranges.IsEmpty) return WhyLost(request);
        }

        return null;
    }

    /// <summary>Refuses a request on which strong keys depend while the disk is unverified; null otherwise.</summary>
    public ReplicaRefusal? WhyUnverified(ReplicaRequest request)
    {
        var isRefused = !identity.IsVerified && request switch
        {
            RegisterRequest => true,
            ReplicaRead read => Ring()?.Conflicts.IsStrong(read.Key.Span) == true,
            // A new owner settles only the strong keys that its source holds.
            TransferQuery => Ring()?.Conflicts.HasStrong == true,
            _ => false,
        };
        return isRefused ? new ReplicaRefusal(RefusalReason.Unconfirmed, "too few peers have confirmed that its disk is current") : null;
    }

    /// <summary>True if a row of [from, until) may be lost in any store, or is that of a strong key that is not settled yet.</summary>
    public bool IsLost(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until) => IsLost(from, until, isStrong: true);

    private bool IsLost(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until, bool isStrong)
    {
        foreach (var ranges in lost)
        {
            if (ranges.Overlaps(from, until, isStrong)) return true;
        }

        return false;
    }

    private ReplicaRefusal? WhyLost(ReplicaRequest request)
    {
        var isLost = request switch
        {
            ReplicaRead read => IsLost(read.Key.Span),
            MintRequest mint => IsLost(mint.Key.Span),
            RegisterRequest register => IsLost(register.Key.Span),
            ReplicaScan { TakesPartial: false } scan => IsLost(scan.From.Span, scan.Until.Span, isStrong: false),
            _ => false,
        };
        return isLost ? new ReplicaRefusal(RefusalReason.Rebuilding, "its rows there were lost, and are being fetched from the other owners") : null;
    }

    private bool IsLost(ReadOnlySpan<byte> key)
    {
        var rowKey = RowKey.Of(key);
        return lost[(int)(RowKey.TokenOf(rowKey).Value & (ulong)(lost.Length - 1))].Covers(rowKey, Ring()?.Conflicts.IsStrong(key) == true);
    }
}
