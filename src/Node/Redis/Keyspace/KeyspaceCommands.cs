using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The commands on whole databases. None is atomic, and all but a flush read a bounded number of keys.</summary>
internal static class KeyspaceCommands
{
    private const CommandTraits Reads = CommandTraits.UsesDatabase;
    private const CommandTraits Writes = CommandTraits.UsesDatabase | CommandTraits.Write;

    private const int KeysReplyBytes = 16 * 1024 * 1024;

    /// <summary><c>DBSIZE</c> takes a sample after it has counted this many keys.</summary>
    private const int CountBeforeSample = 10_000;
    private const int RandomKeyCandidates = 100;

    private static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan SampleTimeLimit = TimeSpan.FromSeconds(2);

    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        new SessionCommand("scan", -2, Reads, ScanCommand.RunAsync),
        new SessionCommand("keys", 2, Reads, KeysAsync),
        new SessionCommand("dbsize", 1, Reads, (session, _) => SizeAsync(session)),
        new SessionCommand("randomkey", 1, Reads, (session, _) => RandomKeyAsync(session)),
        new SessionCommand("flushdb", -1, Writes, (session, args) => Flush.RunAsync(session, args, [session.Prefix])),
        new SessionCommand("flushall", -1, Writes, (session, args) => Flush.RunAsync(session, args, session.Services.Prefixes)),
    ];

    private static async ValueTask<RespValue> KeysAsync(RedisSession session, CommandArguments args)
    {
        var limit = session.Services.Server.Settings.KeysLimit;
        var filter = new ScanFilter(session.Prefix, args[1]);
        var listing = new KeyListing(session, filter.Prefix);
        var (names, bytes) = (new List<RespValue>(), 0L);
        do
        {
            var before = names.Count;
            if (!filter.TrySelect(await listing.NextAsync().ConfigureAwait(false), names)) return ScanFilter.TooExpensive;
            bytes += names.Skip(before).Sum(name => name.Bytes.Length);
            var excess = listing.Count > limit ? $"examine more than {limit} keys (akkakv.redis.keys-limit)"
                : bytes > KeysReplyBytes ? $"return more than {KeysReplyBytes >> 20} MiB"
                : !listing.IsComplete && listing.Elapsed > TimeLimit ? $"take more than {TimeLimit.Seconds} seconds"
                : null;
            if (excess is null) continue;
            return RespValue.Unsupported($"ERR KEYS would {excess}. Use SCAN, or a pattern with a longer prefix.")
                .WithLimit(RedisLimit.KeyListing);
        }
        while (listing.CanContinue);

        return listing.Failure is { } failure ? Failed(failure) : RespValue.Array([.. names]);
    }

    /// <summary>Counts up to the limit exactly, and estimates a larger database.</summary>
    private static async ValueTask<RespValue> SizeAsync(RedisSession session)
    {
        var limit = session.Services.Server.Settings.KeysLimit;
        var listing = new KeyListing(session, session.Prefix);
        await CountAsync(listing, Math.Min(limit, CountBeforeSample), TimeLimit / 3).ConfigureAwait(false);
        long? estimate = null;
        if (listing.CanContinue)
        {
            estimate = await KeySample.EstimateAsync(session.Services.Cluster, session.Prefix, SampleTimeLimit).ConfigureAwait(false);
            // The margin is at least seven standard errors, so a database within the limit is always counted.
            if (estimate > limit * 1.25) return RespValue.Integer(estimate.Value);
            await CountAsync(listing, limit, TimeLimit).ConfigureAwait(false);
        }

        if (listing.Failure is { } failure) return Failed(failure);
        if (listing.IsComplete) return RespValue.Integer(listing.Count);
        // A brief stall can cut the first sample short. Only an estimate can answer now, so the second sample gets more time.
        if (listing.Count > limit)
            estimate ??= await KeySample.EstimateAsync(session.Services.Cluster, session.Prefix, TimeLimit / 3).ConfigureAwait(false);
        return listing.Count > limit && estimate is not null
            ? RespValue.Integer(Math.Max(listing.Count, estimate.Value))
            : RespValue.Error($"ERR DBSIZE stopped after {listing.Count} keys, and cannot estimate the rest. Count the keys with SCAN.");
    }

    private static async ValueTask CountAsync(KeyListing listing, int limit, TimeSpan time)
    {
        while (listing.CanContinue && listing.Count <= limit && listing.Elapsed < time) await listing.NextAsync().ConfigureAwait(false);
    }

    private static async ValueTask<RespValue> RandomKeyAsync(RedisSession session)
    {
        var listing = new KeyListing(session, session.Prefix);
        ImmutableArray<ScanRow> rows;
        do
        {
            rows = await listing.NextAsync(RandomKeyCandidates).ConfigureAwait(false);
        }
        while (rows.IsEmpty && listing.CanContinue && listing.Elapsed < TimeLimit);

        if (listing.Failure is { } failure) return Failed(failure);
        if (listing.CanContinue && await KeySample.RandomAsync(session.Services.Cluster, session.Prefix).ConfigureAwait(false)
            is { IsEmpty: false } sample) rows = sample;
        return !rows.IsEmpty ? RespValue.Bulk(rows[Random.Shared.Next(rows.Length)].Key[session.Prefix.Length..])
            : listing.IsComplete ? RespValue.Null
            : RespValue.Error("TRYAGAIN RANDOMKEY found only expired keys in the available time.");
    }

    private static RespValue Failed(RequestFailure failure) => RedisFailures.ToError(failure, isWrite: false);
}
