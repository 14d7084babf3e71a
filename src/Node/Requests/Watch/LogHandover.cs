using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Copies the change log of a leaving member to one that stays, so that tokens from before the departure remain valid.</summary>
/// <remarks>
/// It begins once all of the member's partitions have been copied. Any record that the member commits later reaches an owner as a write,
/// and is logged there. The coverage is the last part of a log, so an incomplete copy is never read.
/// </remarks>
internal sealed class LogHandover(WatchEnvironment environment, WatchScheduler scheduler)
{
    private const long RetryMilliseconds = 500;

    /// <summary>The member then leaves without its log, as a lost one does. The other owners' logs normally make up for it.</summary>
    private const int AttemptLimit = 20;

    private Ring _ring = null!;
    private bool _isRunning;
    private int _attempts;

    /// <summary>True once the member may leave the ring.</summary>
    public bool IsDone { get; private set; }

    public void UseRing(Ring ring)
    {
        _ring = ring;
        if (ring.LeaveStageOf(environment.Self) == LeaveStage.Serving) (IsDone, _attempts) = (false, 0);
        else if (!IsDone && !_isRunning) Begin();
    }

    private void Begin()
    {
        _isRunning = ++_attempts <= AttemptLimit;
        if (_isRunning) Copy(ChooseHeir(), from: default);
        else IsDone = true;
    }

    /// <summary>Members that leave together choose different heirs, and so does each attempt.</summary>
    private ReplicaId? ChooseHeir()
    {
        var staying = _ring.Members.Where(member => member.TakesShare).Select(member => member.ReplicaId)
            .Where(environment.CanReach).ToList();
        var local = staying.FindAll(member => _ring.DataCenterOf(member) == _ring.DataCenterOf(environment.Self));
        var heirs = local.Count > 0 ? local : staying;
        var index = _ring.Document.Members.IndexOf(_ring.MemberOf(environment.Self)!);
        return heirs.Count > 0 ? heirs[(index + _attempts) % heirs.Count] : null;
    }

    private void Copy(ReplicaId? heir, ReadOnlyMemory<byte> from) => scheduler.Send(environment.Self, new ChangeExport(from), exported =>
    {
        if (exported is ExportedChanges { Rows.IsEmpty: true })
        {
            (_isRunning, IsDone) = (false, true);
        }
        else if (exported is ExportedChanges { Rows: var rows } && heir is { } target)
        {
            scheduler.Send(target, new ChangeImport(WithExpiry(rows)), stored =>
            {
                if (stored is ReplicaStored) Copy(heir, RowKey.After(rows[^1].Key.Span));
                else Retry();
            });
        }
        else
        {
            Retry();
        }
    });

    private void Retry() => scheduler.After(RetryMilliseconds, () =>
    {
        _isRunning = false;
        UseRing(_ring);
    });

    /// <summary>Sets the time until which the heir keeps this member's log. The logs of earlier members already have theirs.</summary>
    private ImmutableArray<ChangeLogRow> WithExpiry(ImmutableArray<ChangeLogRow> rows)
    {
        var key = ChangeRows.StateKeyOf(environment.Self);
        // A watcher that is connected may learn of the departure only after a while, even if the resume window is 0.
        var shortest = environment.Settings.ResumeWindow + TimeSpan.FromMilliseconds(ChangeSessions.TimeoutMilliseconds);
        var retention = _ring.Document.Feeds.Select(feed => feed.Retention).Append(shortest).Max();
        var state = ChangeRows.ValueOf(new LogState(0, 0, environment.WallTime + (long)retention.TotalMilliseconds));
        return [.. rows.Select(row => row.Key.Span.SequenceEqual(key) ? row with { Value = state } : row)];
    }
}
