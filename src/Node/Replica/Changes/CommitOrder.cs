using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Publishes the commits of all of a node's stores in the order of their positions. Not thread-safe.</summary>
internal sealed class CommitOrder(ChangeSessions sessions, long position)
{
    private const int KeptCommits = 64;
    private const int KeptChanges = 4_096;

    private readonly Queue<PendingCommit> _pending = new();
    private readonly Stack<PendingCommit> _idle = new();

    /// <summary>The last position that has been assigned.</summary>
    public long Assigned { get; private set; } = position;

    /// <summary>Reads see all changes up to this position, and the sessions have them.</summary>
    public long Published { get; private set; } = position;

    /// <summary>The number of commits and callbacks that wait.</summary>
    public int Count => _pending.Count;

    public long NextPosition() => ++Assigned;

    public PendingCommit Begin()
    {
        var commit = _idle.TryPop(out var idle) ? idle : new PendingCommit();
        (commit.Position, commit.HasEnded) = (Assigned, false);
        _pending.Enqueue(commit);
        return commit;
    }

    public void End(PendingCommit commit)
    {
        commit.HasEnded = true;
        while (_pending.TryPeek(out var first) && first.HasEnded) Publish(_pending.Dequeue());
    }

    /// <summary>Lets idle sessions advance to the last assigned position, although no change has it.</summary>
    public void PublishPosition() => End(Begin());

    /// <summary>Runs an action once the commits that have begun are published.</summary>
    public void AfterPending(Action then)
    {
        var marker = Begin();
        marker.Then = then;
        End(marker);
    }

    /// <summary>Ends the commits whose stores will never report them.</summary>
    public void EndAll()
    {
        while (_pending.TryPeek(out var first)) End(first);
    }

    private void Publish(PendingCommit commit)
    {
        Invariant.Assert(commit.Position >= Published);
        Published = commit.Position;
        if (commit.Changes.Count > 0) sessions.Publish(commit.Changes, Published);
        commit.Then?.Invoke();
        commit.Then = null;
        commit.Changes.Clear();
        if (_idle.Count < KeptCommits && commit.Changes.Capacity <= KeptChanges) _idle.Push(commit);
    }
}
