using System.Diagnostics;

namespace AkkaKv.Storage;

/// <summary>
/// The pause after a plan that found no work. A plan examines every table, and ingestions and range drops change the tables many times per
/// second. A flush ends the pause, because it adds to the backlog that throttles writers.
/// </summary>
/// <param name="Until">A <see cref="Stopwatch"/> timestamp.</param>
/// <param name="NewestSequence">The largest sequence number in the planned tables.</param>
internal readonly record struct PlanRest(long Until, ulong NewestSequence)
{
    private const int Factor = 200;
    private const int LongestSeconds = 2;

    /// <summary>Plans of fewer tables are too cheap to matter.</summary>
    private const int MinimumTables = 64;

    public static PlanRest After(long startedAt, StoreVersion planned)
    {
        var now = Stopwatch.GetTimestamp();
        var length = Math.Min(Factor * (now - startedAt), LongestSeconds * Stopwatch.Frequency);
        return planned[0].Length < MinimumTables ? default : new PlanRest(now + length, NewestOf(planned));
    }

    public int MillisecondsLeft(StoreVersion current) => NewestOf(current) > NewestSequence
        ? 0
        : (int)Math.Max(0, Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), Until).TotalMilliseconds);

    private static ulong NewestOf(StoreVersion levels) => levels[0] is [var newest, ..] ? newest.Info.LargestSequence : 0;
}
