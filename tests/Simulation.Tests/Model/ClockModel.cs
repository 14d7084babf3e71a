using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Checks a node's use of its clock against the true clocks. A node is expected to detect its own skew if it has heard from peers and none
/// of their clocks jumped recently.
/// </summary>
internal static class ClockModel
{
    /// <summary>The permitted skew, plus the apparent skew caused by the slowest message.</summary>
    private static readonly TimeSpan Tolerance = TimeSpan.FromMilliseconds(1_500);

    /// <summary>How long a clock reading from before a backward jump still counts.</summary>
    private const long MemoryMicroseconds = 6_000_000;

    /// <summary>Checks a write that is about to be assigned a dot.</summary>
    public static void Stamps(Attempt attempt, AssignDotRequest dotRequest, bool isLastWriteWins)
    {
        var timeToLive = (attempt.Request as Put)?.TimeToLive;
        var expected = timeToLive is { } time ? attempt.Node.Time.GetUtcNow().ToUnixTimeMilliseconds() + (long)time.TotalMilliseconds : (long?)null;
        if (dotRequest.ExpiresAtUnixMilliseconds != expected)
            throw new SimulationFault($"{attempt} expires at {dotRequest.ExpiresAtUnixMilliseconds}; expected {expected}.");
        if (LeadOf(attempt.Node) is not { } lead) return;
        if ((isLastWriteWins && lead > Tolerance) || (timeToLive is not null && lead.Duration() > Tolerance))
            throw new SimulationFault($"{attempt} was timestamped by a clock that is {lead} ahead.");
    }

    /// <summary>Checks a read response.</summary>
    public static void Judges(Attempt attempt, KeyHistory history)
    {
        if (LeadOf(attempt.Node) is not { } lead || lead.Duration() <= Tolerance) return;
        if (history.DecisiveOf(attempt.Read).FirstOrDefault(birth => birth.ExpiresAt is not null && !birth.IsDropped) is { } expiring)
            throw new SimulationFault($"{attempt} evaluated the expiry of {expiring} with a clock that is {lead} ahead.");
    }

    /// <summary>Checks that a value is dropped no earlier than an hour after it expired, by the true clock.</summary>
    public static void Drops(SimNode node, KeyHistory history, Record before, Record after)
    {
        var now = node.Time.GetUtcNow() - node.Time.Lead;
        foreach (var (had, has) in before.Siblings.Zip(after.Siblings))
        {
            if (had.DroppedValueHash is not null || has.DroppedValueHash is null) continue;
            node.Simulation.Checker.Cover("value dropped");
            if (history.BirthOf(had.Dot) is { } birth) birth.IsDropped = true;
            if (now + TimeSpan.FromSeconds(10) < DateTimeOffset.FromUnixTimeMilliseconds(had.ExpiresAtUnixMilliseconds!.Value).AddHours(1))
                throw new SimulationFault($"{node} drops the value of {had.Dot} at {now:O}, which expires at {had.ExpiresAtUnixMilliseconds}.");
        }
    }

    private static TimeSpan? LeadOf(SimNode node)
    {
        var peers = node.HeardFrom;
        if (peers.Count == 0 || peers.Any(peer => node.Simulation.Events.Now - peer.Time.JumpedAt < MemoryMicroseconds)) return null;
        var leads = peers.Select(peer => peer.Time.Lead).Order().ToList();
        var (low, high) = (leads[(leads.Count - 1) / 2], leads[leads.Count / 2]);
        var own = node.Time.Lead;
        return own > high ? own - high : own < low ? own - low : TimeSpan.Zero;
    }
}
