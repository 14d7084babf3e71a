using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>SCAN</c>. Keys come in byte order, so a key that exists throughout a scan is returned exactly once.</summary>
internal static class ScanCommand
{
    /// <summary>Ten times the default of Redis, because each call costs a durable write of its cursor.</summary>
    private const int DefaultCount = 100;
    private const int MaximumCount = 10_000;

    /// <summary>No further page is started after this time.</summary>
    private static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(1);

    private static readonly RespValue _invalidCursor = RespValue.Error("ERR invalid cursor");

    private static readonly RespValue _unknownCursor = RespValue.Error(
        "ERR invalid cursor: it has expired, or was not returned by a scan of this database and pattern. Start again with cursor 0.");

    /// <param name="Filter">The keys to return; null for a type that no key can have.</param>
    /// <param name="Count">How many keys to examine.</param>
    public readonly record struct Options(ScanFilter? Filter, long Count);

    public static async ValueTask<RespValue> RunAsync(RedisSession session, CommandArguments args)
    {
        if (!ulong.TryParse(args[1].Span, NumberStyles.None, CultureInfo.InvariantCulture, out var cursor)) return _invalidCursor;
        if (Parse(session.Prefix, args, out var options) is { } error) return error;
        if (options is not ({ } filter, var count)) return Reply(0, []);
        if (session.Connection.CheckKey(filter.Prefix.Span, AccessRight.Read) is { } denial) return Failed(denial);

        var cluster = session.Services.Cluster;
        var listing = new KeyListing(session, filter.Prefix);
        if (cursor != 0)
        {
            var (position, lookupFailure) = await ScanCursors.FindAsync(cluster, cursor).ConfigureAwait(false);
            if (lookupFailure is not null) return Failed(lookupFailure);
            // A cursor is a hash of a key, so accepting another user's cursor would confirm that the key exists.
            if (!position.Span.StartsWith(filter.Prefix.Span) || !session.Connection.MayRead(position.Span)) return _unknownCursor;
            listing.Position = position;
        }

        List<RespValue> names = [];
        do
        {
            var page = await listing.NextAsync(count - listing.Count).ConfigureAwait(false);
            if (!filter.TrySelect(page, names)) return ScanFilter.TooExpensive;
        }
        while (listing.CanContinue && listing.Count < count && listing.Elapsed < TimeLimit);

        if (listing.Failure is not null) return Failed(listing.Failure);
        if (listing.IsComplete) return Reply(0, names);
        var (next, saveFailure) = await ScanCursors.SaveAsync(cluster, listing.Position).ConfigureAwait(false);
        return saveFailure is null ? Reply(next, names) : Failed(saveFailure);
    }

    /// <summary>The filter and the count of a valid command, in the database with this prefix.</summary>
    public static Options OptionsOf(ReadOnlyMemory<byte> prefix, CommandArguments args)
    {
        var error = Parse(prefix, args, out var options);
        Invariant.Assert(error is null);
        return options;
    }

    /// <summary>Returns an error, or null. As in Redis, a repeated option replaces the earlier one.</summary>
    private static RespValue? Parse(ReadOnlyMemory<byte> prefix, CommandArguments args, out Options options)
    {
        options = default;
        var (filter, count, isKnownType) = (new ScanFilter(prefix, null), (long)DefaultCount, true);
        for (var i = 2; i < args.Count; i += 2)
        {
            if (args.Is(i, "novalues"u8)) return RespValue.Error("ERR NOVALUES option can only be used in HSCAN");
            if (i + 1 == args.Count) return RedisErrors.Syntax;
            if (args.Is(i, "match"u8))
            {
                filter = filter with { Pattern = args[i + 1] };
            }
            else if (args.Is(i, "type"u8))
            {
                filter = filter with { Type = args.Word(i + 1) };
                isKnownType = filter.Type == "string" || Enum.GetValues<CollectionType>().Any(type => type.Name() == filter.Type);
            }
            else
            {
                if (!args.Is(i, "count"u8)) return RedisErrors.Syntax;
                if (!args.TryGetInteger(i + 1, out count)) return RedisErrors.NotAnInteger;
                if (count < 1) return RedisErrors.Syntax;
            }
        }

        options = new Options(isKnownType ? filter : null, Math.Min(count, MaximumCount));
        return null;
    }

    private static RespValue Reply(ulong cursor, List<RespValue> names) =>
        RespValue.Array(RespValue.Bulk(cursor.ToString(CultureInfo.InvariantCulture)), RespValue.Array([.. names]));

    private static RespValue Failed(RequestFailure failure) => RedisFailures.ToError(failure, isWrite: false);
}
