namespace AkkaKv.Node;

/// <summary>The replies to the listings of one call's scripts. They are read between its runs, while it holds no keys.</summary>
/// <remarks>
/// A listing waits for intents, so it cannot run inside a transaction. A run that lacks one is discarded and repeated. Each time, a scan is
/// read several times as far ahead as before, so the total time of the runs stays linear.
/// </remarks>
internal sealed class ScriptListings(RedisSession session)
{
    private const int RoundLimit = 64;
    private const int BytesLimit = 32 * 1024 * 1024;
    private const int Growth = 8;

    /// <summary><c>COUNT</c> is only a hint, and each step writes a cursor. This many keys still fit in Lua's <c>unpack</c>.</summary>
    private const int FollowingCount = 1_000;

    private readonly Dictionary<string, RespValue> _replies = [];

    /// <summary>The number of steps that have been read, by <see cref="ListingStep.ListingId"/>.</summary>
    private readonly Dictionary<string, int> _stepCounts = [];
    private int _rounds;
    private long _bytes;

    public RespValue? Find(ListingStep step) => _replies.TryGetValue(step.Id, out var reply) ? reply : null;

    /// <summary>Reads listings on the connection's loop. Returns the error with which the call must fail, if any.</summary>
    public async ValueTask<RespValue?> ReadAsync(IReadOnlyList<ListingStep> wanted)
    {
        _rounds++;
        if (_rounds > RoundLimit) return Refuse($"makes more than {RoundLimit} listings that depend on each other");
        foreach (var first in wanted.Where(step => Find(step) is null))
        {
            if (_bytes > BytesLimit) return Refuse($"lists more than {BytesLimit >> 20} MiB of keys");
            if (await ReadAheadAsync(first).ConfigureAwait(false) is { } failure) return failure;
        }

        return null;
    }

    private async ValueTask<RespValue?> ReadAheadAsync(ListingStep first)
    {
        var database = new RedisSession(session.Services, session.Connection) { Database = first.Database };
        var count = _stepCounts.GetValueOrDefault(first.ListingId);
        var limit = Math.Max(1, Growth * count);
        var step = first;
        while (step is not null && count < limit && _bytes <= BytesLimit)
        {
            var reply = await step.Command.Run(database, count == 0 ? step.Arguments : Widen(step)).ConfigureAwait(false);
            if (reply.IsClusterFailure) return reply;
            _replies[step.Id] = reply;
            _bytes += step.Id.Length + ReplyBudget.SizeOf(reply);
            if (!reply.IsError) count++;
            step = step.After(reply);
        }

        _stepCounts[first.ListingId] = count;
        return null;
    }

    private static CommandArguments Widen(ListingStep scan) => ScanCommand.OptionsOf(default, scan.Arguments).Count >= FollowingCount
        ? scan.Arguments
        : new([.. scan.Arguments.From(0), "COUNT"u8.ToArray(), CounterCommands.Format(FollowingCount)]);

    private static RespValue Refuse(string excess) =>
        RespValue.Error($"ERR The script {excess}. Nothing was changed. List the keys outside it.").WithLimit(RedisLimit.KeyListing);
}
