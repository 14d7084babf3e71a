using System.Globalization;
using AkkaKv.Node;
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
        var table = new Table().Border(TableBorder.Rounded).AddColumns("node", "received", "data left", "rate", "time left", "to hand off");
        foreach (var member in progress.Members)
        {
            table.AddRow(
                Markup.Escape(member.Name), Fraction(member.PartitionsDone, member.PartitionsLeft), Units.Bytes(member.BytesLeft),
                $"{Units.Bytes(member.BytesPerSecond)}/s", member.Paused ? "paused" : TimeLeft(member.SecondsLeft),
                member.ToHandOff.ToString(CultureInfo.InvariantCulture));
        }

        console.Write(table);
        foreach (var member in progress.Members.Where(member => member.Error is not null))
            console.MarkupLineInterpolated($"error on {member.Name}: {member.Error}");
    }

    private static string Fraction(int done, int left) => string.Create(CultureInfo.InvariantCulture, $"{done} of {done + left}");

    private static string TimeLeft(double? seconds) => seconds is { } known ? Units.Seconds(known) : "unknown";
}
