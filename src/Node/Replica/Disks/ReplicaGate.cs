using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Rejects requests that a replica must not serve because of the state of its disk. Until the disk is known to be up to date, it rejects
/// all requests. For lost rows it rejects reads, and writes that would build on them. It accepts records that other replicas send for lost
/// ranges, because they are merged with the fetched rows. Lost strong keys are rejected until the other replicas have settled them.
/// </summary>
/// <param name="identity">Whether the disk is accepted.</param>
/// <param name="lost">The lost ranges of each store. The low bits of a token select the store.</param>
internal sealed class ReplicaGate(IdentityCheck identity, ImmutableArray<LostRanges> lost)
{
    /// <summary>Returns the node's ring, which determines the strong keys.</summary>
    public Func<Ring?> Ring { get; set; } = () => null;

    /// <inheritdoc cref="CatchUp.StatusOf"/>
    public Func<TokenRange, HintStatus?> HintStatusOf { get; set; } = _ => null;

    /// <summary>Returns <see cref="NodeDisk.MetadataFailure"/>. While there is one, only reads may proceed.</summary>
    public Func<string?> MetadataFailure { get; init; } = () => null;

    /// <summary>The members that are short of disk space. <see cref="SpaceRules"/> need the row, so the writer applies them.</summary>
    public MemberSpace Space { get; init; } = new(default);

    /// <summary>The lost ranges of all stores.</summary>
    public IEnumerable<LostRange> Lost => lost.SelectMany(ranges => ranges.All);

    /// <summary>True while any store has a lost range.</summary>
    public bool HasLosses
    {
        get
        {
            foreach (var ranges in lost)
            {
                if (!ranges.IsEmpty) return true;
            }

            return false;
        }
    }

    /// <summary>A number that changes whenever <see cref="Lost"/> does.</summary>
    public int LossVersion
    {
        get
        {
            var version = 0;
            foreach (var ranges in lost) version += ranges.Version;
            return version;
        }
    }

    /// <summary>True if every read may proceed.</summary>
    public bool IsOpen => identity.IsConfirmed && identity.IsVerified && !HasLosses;

    /// <summary>Returns the rejection for a request, or null if it may proceed.</summary>
    public ReplicaRefusal? WhyNot(ReplicaRequest request)
    {
        if (!identity.IsConfirmed) return new ReplicaRefusal(RefusalReason.Unconfirmed, $"the node is waiting for {identity.WaitingFor}");
        if (request is not (ReplicaRead or RegisterVectorQuery or ReplicaScan or ReplicaKeyScan) && MetadataFailure() is { } failure)
            return new ReplicaRefusal(RefusalReason.ReadOnly, failure);
        return WhyUnverified(request) ?? (HasLosses ? WhyLost(request) : null);
    }

    /// <summary>While the disk is unverified, rejects requests that strong keys depend on. Otherwise returns null.</summary>
    public ReplicaRefusal? WhyUnverified(ReplicaRequest request)
    {
        var isRefused = !identity.IsVerified && request switch
        {
            RegisterRequest or RegisterVectorQuery or PartitionPrepare => true,
            ReplicaRead read => Ring()?.Conflicts.IsStrong(read.Key.Span) == true,
            // A new replica settles only the strong keys that its source holds, and a stale source could be missing some.
            TransferQuery => Ring()?.Conflicts.HasStrong == true,
            _ => false,
        };
        return isRefused ? new ReplicaRefusal(RefusalReason.Unconfirmed, "too few peers have confirmed that its disk is current") : null;
    }

    /// <summary>True if a row in [from, until) may be lost in any store, or belongs to a strong key that is not settled yet.</summary>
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
            AssignDotRequest dotRequest => IsLost(dotRequest.Key.Span),
            RegisterRequest register => IsLost(register.Key.Span),
            RegisterVectorQuery query => query.Keys.Any(key => IsLost(key.Span)),
            ReplicaScan { TakesPartial: false } scan => IsLost(scan.From.Span, scan.Until.Span, isStrong: false),
            _ => false,
        };
        return isLost
            ? new ReplicaRefusal(RefusalReason.Rebuilding, "its rows in that range were lost and are being fetched from the other replicas")
            : null;
    }

    private bool IsLost(ReadOnlySpan<byte> key)
    {
        var rowKey = RowKey.Of(key);
        return lost[(int)(RowKey.TokenOf(rowKey).Value & (ulong)(lost.Length - 1))].Covers(rowKey, Ring()?.Conflicts.IsStrong(key) == true);
    }
}
