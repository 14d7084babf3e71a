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
            return;
        }

        var covering = logged.Match(request.Prefix, []);
        if (covering.Count == 0)
        {
            respond(ChangeLog.Lost);
            return;
        }

        // Of the prefixes that reach back far enough, the one with the smallest journal has the fewest other changes.
        var prefix = covering.MinBy(prefix => (Math.Max(prefix.CompleteAfter, request.After), prefix.Journal.Bytes))!;
        if (prefix.Journal.LastPosition <= request.After)
        {
            respond(new ChangePage([], request.Until) { HasGap = prefix.CompleteAfter > request.After });
            return;
        }

        Run(ReadOwn, respond);

        ReplicaReply ReadOwn()
        {
            var page = environment.Store.Read(request, prefix.Journal.Id);
            // Rows may have been removed during the read.
            lock (logLock) return Marked(page, request, prefix.IsRetired ? request.Until : prefix.CompleteAfter);
        }
    }

    public void Export(ChangeExport request, Action<ReplicaReply> respond) =>
        Run(() => new ExportedChanges(environment.Store.Export(request.From)), respond);

    /// <summary>A page with a gap continues after it, so that the same gap is not reported again.</summary>
    private static ChangePage Marked(ChangePage page, ChangeRead request, long completeAfter) => completeAfter <= request.After
        ? page
        : page with { HasGap = true, Through = Math.Max(page.Through, Math.Min(completeAfter, request.Until)) };

    private ReplicaReply ReadFormerMember(ChangeRead request)
    {
        var store = environment.Store;
        var covering = store.CoverageOf(request.Origin).Where(coverage => request.Prefix.Span.StartsWith(coverage.Prefix.Span)).ToList();
        if (covering.Count == 0) return ChangeLog.Lost;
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
