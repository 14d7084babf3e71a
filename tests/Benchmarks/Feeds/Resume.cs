using System.Diagnostics;
using AkkaKv.Protocol;

namespace AkkaKv.Benchmarks;

/// <summary>Compares the time to resume a watch after ten changes in two feeds, one of which has ten times the keys.</summary>
internal sealed class Resume(FeedCluster cluster, Report report, FeedOptions options)
{
    public const string Table = "Resuming";

    private const int Changes = 10;
    private const int ResumesPerRound = 20;

    public async Task RunAsync(CancellationToken stop)
    {
        (string System, string Prefix, int Keys)[] sides = [(FeedSuite.Feed, "large/", options.Keys), (FeedSuite.Baseline, "small/", options.Keys / 10)];
        var tokens = new Dictionary<string, string>();
        foreach (var (_, prefix, keys) in sides)
        {
            await cluster.DeclareAsync(prefix);
            await cluster.PutAsync(prefix, keys);
            (tokens[prefix], _, _) = await CatchUpAsync(prefix, token: "", stop);
        }

        for (var run = 0; run < options.Rounds * ResumesPerRound; run++)
        {
            foreach (var (system, prefix, _) in run % 2 == 0 ? sides : Enumerable.Reverse(sides))
            {
                await cluster.PutAsync(prefix, Changes);
                (tokens[prefix], var events, var elapsed) = await CatchUpAsync(prefix, tokens[prefix], stop);
                if (events != Changes) report.AddFailure(Table, system, "ten changes", $"{events} events arrived");
                report.Add(Table, system, new Figure("ten changes", elapsed.TotalMilliseconds, "ms", MoreIsBetter: false));
            }
        }
    }

    private async Task<(string Token, int Events, TimeSpan Elapsed)> CatchUpAsync(string prefix, string token, CancellationToken stop)
    {
        var (events, started) = (0, Stopwatch.GetTimestamp());
        var request = new WatchKeys(prefix) { IsPrefix = true, IncludesExisting = true, ResumeToken = token };
        await foreach (var batch in cluster.Client.WatchAsync(request, stop))
        {
            events += batch.Events.Count(item => item is KeyChanged);
            if (batch.Events is [.., WatchCaughtUp]) return (batch.ResumeToken, events, Stopwatch.GetElapsedTime(started));
        }

        throw new IOException($"The watch of {prefix} has ended.");
    }
}
