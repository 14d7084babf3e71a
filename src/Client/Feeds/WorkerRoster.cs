using System.Globalization;
using System.Text;

namespace AkkaKv.Protocol;

/// <summary>Tracks the live workers of a consumer, so that each can take an equal share of its ranges. Not thread-safe.</summary>
/// <remarks>
/// The workers share one key, which has a line with an ID and a counter for each of them. A worker whose counter has not changed for a
/// few rounds is removed, so no clocks are compared, and the others already want its ranges when its locks expire. The roster only balances
/// the load: locks decide who processes a range.
/// </remarks>
internal sealed class WorkerRoster(FeedConsumer consumer)
{
    private const int MissedRounds = 3;

    private readonly string _id = consumer.NewId().ToString("N");

    /// <summary>The lines of the other workers, and when each was first seen.</summary>
    private Dictionary<string, long> _seen = [];
    private long _beats;

    /// <summary>Reports that this worker is alive. Returns the number of ranges that it should process.</summary>
    public async Task<int> BeatAsync(CancellationToken cancellationToken)
    {
        var own = string.Create(CultureInfo.InvariantCulture, $"{_id} {++_beats}");
        List<string> workers = [];
        await StoreAsync(others => workers = [.. others.Append(own).Order(StringComparer.Ordinal)], cancellationToken);
        var (share, remainder) = Math.DivRem(consumer.Options.Ranges, workers.Count);
        return workers.IndexOf(own) < remainder ? share + 1 : share;
    }

    public Task LeaveAsync(CancellationToken cancellationToken) => StoreAsync(others => others, cancellationToken);

    private Task StoreAsync(Func<List<string>, List<string>> change, CancellationToken cancellationToken) => consumer.Port.UpdateAsync(
        ConsumerKeys.WorkersOf(consumer.Name), stored => Encoding.UTF8.GetBytes(string.Join('\n', change(LiveOthers(stored)))),
        cancellationToken);

    private List<string> LiveOthers(byte[]? stored)
    {
        var now = consumer.Time.GetTimestamp();
        _seen = Encoding.UTF8.GetString(stored ?? []).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Where(line => !line.StartsWith(_id, StringComparison.Ordinal)).Distinct()
            .ToDictionary(line => line, line => _seen.GetValueOrDefault(line, now));
        var silence = MissedRounds * consumer.RoundInterval;
        return [.. _seen.Where(line => consumer.Time.GetElapsedTime(line.Value) < silence).Select(line => line.Key)];
    }
}
