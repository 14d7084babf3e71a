using System.Globalization;
using AkkaKv.Node;
using AkkaKv.Protocol;
using Spectre.Console;

namespace AkkaKv.Cli;

/// <summary>Prints the progress of partition moves across the cluster, for <c>akkakv cluster moves</c>.</summary>
internal static class MoveProgressView
{
    /// <summary>Prints nothing if no work remains.</summary>
    public static void Print(MoveProgressInfo progress, IAnsiConsole console)
    {
        if (progress.PartitionsLeft + progress.ToHandOff == 0) return;
        var partitions = Fraction(progress.PartitionsDone, progress.PartitionsLeft);
        var bytes = $"{Units.Bytes(progress.BytesDone)} of {Units.Bytes(progress.BytesDone + progress.BytesLeft)}";
        console.WriteLine($"cluster progress: {partitions} partition replicas, {bytes}");
        console.WriteLine($"rate: {Units.Bytes(progress.BytesPerSecond)}/s");
        console.WriteLine($"time left: {TimeLeft(progress.SecondsLeft)}");
        var table = new NodeTable(new("node"), new("received"), new("data left"), new("rate"), new("time left"), new("to hand off"));
        foreach (var member in progress.Members)
        {
            table.Add(
                member.DataCenter,
                Markup.Escape(member.Name), Fraction(member.PartitionsDone, member.PartitionsLeft), Units.Bytes(member.BytesLeft),
                $"{Units.Bytes(member.BytesPerSecond)}/s", member.Paused ? "paused" : TimeLeft(member.SecondsLeft),
                member.ToHandOff.ToString(CultureInfo.InvariantCulture));
        }

        console.Write(table.ToTable());
        foreach (var member in progress.Members.Where(member => member.Error is not null))
            console.MarkupLineInterpolated($"error on {member.Name}: {member.Error}");
    }

    /// <summary>The progress in one line, for <c>--wait</c>.</summary>
    public static string Summary(MovesResponse moves)
    {
        var progress = moves.Progress ?? new MoveProgressInfo();
        if (moves.Pending + moves.Moved == 0)
            return progress.ToHandOff > 0 ? $"finishing: {Phrases.Count(progress.ToHandOff, "partition")} to hand off" : "finishing";
        if (progress.PartitionsLeft == 0) return $"{moves.State}: {Phrases.Count(moves.Pending + moves.Moved, "partition")} left";
        return $"{moves.State}: {Fraction(progress.PartitionsDone, progress.PartitionsLeft)} partition replicas, "
            + $"{Units.Bytes(progress.BytesPerSecond)}/s, time left: {TimeLeft(progress.SecondsLeft)}";
    }

    /// <summary>Describes the first member that holds up the moves, and counts the others. Null if there is none.</summary>
    public static string? Obstacle(MovesResponse moves)
    {
        var stalled = (moves.Progress?.Members ?? []).Where(member => member.Paused || member.Error is not null).ToList();
        if (stalled is not [var first, ..]) return null;
        var others = stalled.Count > 1 ? $" (and {Phrases.Count(stalled.Count - 1, "other node")})" : "";
        return $"{first.Name}{others}: {(first.Paused ? "paused" : first.Error)}";
    }

    private static string Fraction(int done, int left) => string.Create(CultureInfo.InvariantCulture, $"{done} of {done + left}");

    private static string TimeLeft(double? seconds) => seconds is { } known ? Units.Seconds(known) : "unknown";
}
