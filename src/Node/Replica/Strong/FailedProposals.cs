using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The keys whose last accept phase failed. A minority may hold that proposal, so a majority can show a promise as unused although it is
/// not. Not thread-safe.
/// </summary>
internal sealed class FailedProposals
{
    /// <summary>The maximum number of keys. Beyond it, they are replaced by <see cref="ForgottenUpTo"/>.</summary>
    public const int Limit = 4_096;

    private readonly HashSet<byte[]> _rowKeys = new(RowKeyComparer.Instance);
    private ulong _highestRound;

    /// <summary>Any key may have had a failed proposal in this round or a lower one.</summary>
    public ulong ForgottenUpTo { get; private set; }

    public bool Contains(byte[] rowKey) => _rowKeys.Count > 0 && _rowKeys.Contains(rowKey);

    public void Add(byte[] rowKey, Ballot ballot)
    {
        if (_rowKeys.Count == Limit)
        {
            ForgottenUpTo = _highestRound;
            _rowKeys.Clear();
        }

        _rowKeys.Add(rowKey);
        _highestRound = Math.Max(_highestRound, ballot.Round);
    }

    /// <summary>Call this once a majority has accepted a later proposal of the key.</summary>
    public void Remove(byte[] rowKey)
    {
        if (_rowKeys.Count > 0) _rowKeys.Remove(rowKey);
    }
}
