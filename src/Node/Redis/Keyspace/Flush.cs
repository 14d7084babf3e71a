using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One <c>FLUSHDB</c> or <c>FLUSHALL</c>, which lists the keys and deletes them one by one.</summary>
/// <remarks>
/// The reply follows the last delete even with <c>ASYNC</c>. Clients expect an empty database afterward, and a flush in the background
/// would delete their next writes. <c>ASYNC</c> only lets the flush continue if its client disconnects.
/// </remarks>
internal sealed class Flush
{
    private const int Concurrency = 128;

    /// <summary>An asynchronous flush can outlive its connection, so the connection limit does not bound them.</summary>
    private const int AsyncLimit = 64;

    /// <summary>A client that has closed only its sending side, as netcat does, looks disconnected but still waits for the reply.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);

    private readonly RedisSession _session;
    private readonly bool _isAsync;
    private readonly long _startedAt;
    private long _deleted;

    /// <summary>Why some key was not deleted; null if all were.</summary>
    private RespValue? _error;
    private bool _hasGivenUp;

    private Flush(RedisSession session, bool isAsync) =>
        (_session, _isAsync, _startedAt) = (session, isAsync, session.Services.Cluster.Time.GetTimestamp());

    public static async ValueTask<RespValue> RunAsync(
        RedisSession session, CommandArguments args, IReadOnlyList<ReadOnlyMemory<byte>> prefixes)
    {
        var isAsync = args.Count == 2 && args.Is(1, "async"u8);
        if (args.Count > 1 && !isAsync && !(args.Count == 2 && args.Is(1, "sync"u8))) return RedisErrors.Syntax;
        foreach (var prefix in prefixes)
        {
            if (session.Connection.CheckKey(prefix.Span, AccessRight.Write) is { } denial) return RedisFailures.ToError(denial, false);
        }

        var services = session.Services;
        if (isAsync && !services.TryBeginAsyncFlush(AsyncLimit))
            return RespValue.Error("TRYAGAIN Too many flushes are running on this node.");
        try
        {
            foreach (var prefix in prefixes) session.Connection.AuditFlush(prefix.Span);
            var flush = new Flush(session, isAsync);
            foreach (var prefix in prefixes) await flush.DeletePrefixAsync(prefix).ConfigureAwait(false);
            return flush.Reply();
        }
        finally
        {
            if (isAsync) services.EndAsyncFlush();
        }
    }

    private async ValueTask DeletePrefixAsync(ReadOnlyMemory<byte> prefix)
    {
        var listing = new KeyListing(_session, prefix) { IsForDeleting = true };
        while (!listing.IsComplete && CanContinue())
        {
            var rows = new Queue<ScanRow>(await listing.NextAsync().ConfigureAwait(false));
            if (listing.Failure is { } failure) (_error, _hasGivenUp) = (RedisFailures.ToError(failure, isWrite: false), true);
            await Task.WhenAll([.. Enumerable.Range(0, Math.Min(Concurrency, rows.Count)).Select(_ => DeleteRowsAsync(prefix, rows))])
                .ConfigureAwait(false);
            await _session.Loop.Resume();
        }
    }

    private async Task DeleteRowsAsync(ReadOnlyMemory<byte> prefix, Queue<ScanRow> rows)
    {
        while (rows.Count > 0 && CanContinue())
        {
            var row = rows.Dequeue();
            Invariant.Assert(row.Key.Span.StartsWith(prefix.Span));
            var delete = new Delete(row.Key) { OmitsMetadata = true };
            // A permanent failure concerns only its key, so the others are still deleted.
            if (await _session.Services.Cluster.SendWithRetriesAsync(delete).ConfigureAwait(false) is RequestFailure failure)
                (_error, _hasGivenUp) = (RedisFailures.ToError(failure, isWrite: true), _hasGivenUp || failure.IsTransient);
            else
                _deleted++;
        }
    }

    private bool CanContinue()
    {
        if (!_hasGivenUp && !_isAsync && _session.IsClosed && _session.Services.Cluster.Time.GetElapsedTime(_startedAt) > Grace)
            (_error, _hasGivenUp) = (RespValue.Error("ERR The connection is closing."), true);
        return !_hasGivenUp;
    }

    private RespValue Reply() => _error is not { } error ? RespValue.Ok
        : _deleted == 0 ? error
        : RespValue.Error(
            $"UNCERTAIN The flush deleted {_deleted} keys, but not all. Run it again to delete the rest. "
            + $"It failed with: {Encoding.UTF8.GetString(error.Bytes.Span)}");
}
