using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Serves the requests that read a <see cref="ChangeLog"/> from disk. Call it while holding the log's lock.</summary>
internal sealed class ChangeLogReader(ChangeLogEnvironment environment, LoggedPrefixes logged, Lock logLock)
{
    private const int ReadLimit = 256;

    private int _reads;

    public void Read(ChangeRead request, Action<ReplicaReply> respond)
    {
        if (request.Origin != environment.Self)
        {
            Run(() => ReadFormerMember(request), respond);
        }
        else if (request.AfterTime is { } time)
        {
            var coverage = Covering(request).Select(prefix => prefix.Coverage).ToList();
            Run(() => Locate(request, time, coverage), respond);
        }
        else if (Choose(request) is not { } prefix)
        {
            respond(ChangeLog.Lost);
        }
        else if (prefix.Journal.LastPosition <= request.After)
        {
            respond(new ChangePage([], request.Until) { HasGap = prefix.CompleteAfter > request.After });
        }
        else
        {
            Run(() => ReadOwn(request, prefix), respond);
        }
    }

    public void Export(ChangeExport request, Action<ReplicaReply> respond) =>
        Run(() => new ExportedChanges(environment.Store.Export(request.From)), respond);

    /// <summary>A page with a gap continues after it, so that the same gap is not reported again.</summary>
    private static ChangePage Marked(ChangePage page, ChangeRead request, long completeAfter) => completeAfter <= request.After
        ? page
        : page with { HasGap = true, Through = Math.Max(page.Through, Math.Min(completeAfter, request.Until)) };

    private IEnumerable<LoggedPrefix> Covering(ChangeRead request) => logged.Match(request.Prefix, []).Where(prefix => !prefix.IsRetired);

    /// <summary>Of the prefixes that reach back far enough, the one with the smallest journal has the fewest other changes.</summary>
    private LoggedPrefix? Choose(ChangeRead request) =>
        Covering(request).MinBy(prefix => (Math.Max(prefix.CompleteAfter, request.After), prefix.Journal.Bytes));

    private ChangePage ReadOwn(ChangeRead request, LoggedPrefix prefix)
    {
        while (true)
        {
            var page = environment.Store.Read(request, prefix.Journal.Id);
            lock (logLock)
            {
                // Rows may have been removed during the read. Another journal, such as a feed's, may still have their changes.
                var completeAfter = prefix.IsRetired ? request.Until : prefix.CompleteAfter;
                if (completeAfter <= request.After || Choose(request) is not { } other || other.CompleteAfter > request.After)
                    return Marked(page, request, completeAfter);
                prefix = other;
            }
        }
    }

    /// <summary>Returns an empty page that ends at a time. The next read notices any rows that were removed meanwhile.</summary>
    private ReplicaReply Locate(ChangeRead request, long time, List<Coverage> covering)
    {
        if (covering.Where(coverage => coverage.CompleteAfterTime <= time).ToList() is not [var (journal, _, after, _), ..])
            return ChangeLog.Lost;
        var position = environment.Store.PositionAt(request.Origin, journal, time, after, request.Until);
        return new ChangePage([], position) { NextTime = time };
    }

    private ReplicaReply ReadFormerMember(ChangeRead request)
    {
        var store = environment.Store;
        var covering = store.CoverageOf(request.Origin).Where(coverage => request.Prefix.Span.StartsWith(coverage.Prefix.Span)).ToList();
        if (covering.Count == 0) return ChangeLog.Lost;
        if (request.AfterTime is { } time) return Locate(request, time, covering);
        var best = covering.MinBy(coverage => coverage.CompleteAfter);
        var page = store.Read(request, best.Journal);
        // The state is the first row that is deleted when the log expires.
        return store.StateOf(request.Origin) is null ? ChangeLog.Lost : Marked(page, request, best.CompleteAfter);
    }

    private void Run(Func<ReplicaReply> read, Action<ReplicaReply> respond)
    {
        if (_reads >= ReadLimit)
        {
            respond(new ReplicaRefusal(RefusalReason.Overloaded, "too many reads of the change log are running"));
            return;
        }

        _reads++;
        environment.RunInBackground(() =>
        {
            var reply = TryRead(read);
            lock (logLock) _reads--;
            respond(reply);
            return Task.CompletedTask;
        });
    }

    private static ReplicaReply TryRead(Func<ReplicaReply> read)
    {
        try
        {
            return read();
        }
        catch (ObjectDisposedException)
        {
            return new ReplicaRefusal(RefusalReason.Unreachable, "it is stopping");
        }
        catch (Exception e) when (ChangeStore.IsDiskFailure(e))
        {
            return ChangeLog.Lost;
        }
    }
}
