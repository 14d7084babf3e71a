using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A commit whose changes have positions, but are not published yet. It belongs to an <see cref="IChangeSink"/>.</summary>
internal sealed class PendingCommit
{
    /// <summary>The changes that a session subscribes to.</summary>
    public List<CommittedChange> Changes { get; } = [];

    /// <summary>The last position that had been assigned when the commit began.</summary>
    public long Position { get; set; }

    public bool HasEnded { get; set; }

    /// <summary>Runs when this and all earlier commits are published.</summary>
    public Action? Then { get; set; }
}
