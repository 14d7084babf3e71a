using System.Diagnostics;
using System.Globalization;

namespace AkkaKv.Benchmarks;

/// <summary>Applies the events of the latency suite to a cluster that is under load.</summary>
internal sealed class LatencyEvents(IFaultTarget servers, LatencyOptions options, string folder, CancellationToken stop)
{
    public const string Calm = "calm";

    private const string Backup = "backup";
    private const string HotKey = "hot-key";
    private const string HotterKey = "hotter-key";
    private const int HotKeyWriters = 80;
    private const double PauseSeconds = 0.15;

    /// <summary>Separates the events, so that none is charged for the previous one.</summary>
    private const double SettleSeconds = 3;

    public static IReadOnlyList<string> Names { get; } = [Calm, "pauses", "hang", Backup, HotKey, HotterKey, "restart", "nice-restart"];

    public static bool NeedsAkkaKv(string name) => name is Backup or HotKey or HotterKey;

    public static bool RestartsNodes(string name) => name is "restart" or "nice-restart";

    public async Task<LatencyPhase> RunAsync(string name)
    {
        await servers.WaitUntilHealthyAsync(stop);
        var victim = await ChooseFollowerAsync();
        await WaitAsync(SettleSeconds);

        // The phase includes the requests that are in flight when the event begins.
        var from = MonotonicClock.Now;
        await WaitAsync(0.1);
        if (name is HotKey or HotterKey)
        {
            var writers = name == HotKey ? HotKeyWriters : 10 * HotKeyWriters;
            var rate = await HotKeyLoad.RunAsync((AkkaKvServers)servers, writers, options.Seconds, options.IsHttpOnly);
            return new LatencyPhase(name, from, MonotonicClock.Now) { HotWritesPerSecond = rate };
        }

        await (name switch
        {
            Calm => WaitAsync(options.CalmSeconds),
            "pauses" => PauseEverySecondAsync(victim),
            "hang" => PauseAsync(victim, options.Seconds),
            Backup => MeasuredCommand.RunAsync((AkkaKvServers)servers, ["backup", "create", Path.Combine(folder, "backups")], stop),
            _ => RestartAllAsync(isNice: name == "nice-restart"),
        });
        return new LatencyPhase(name, from, MonotonicClock.Now);
    }

    private async Task<ServerProcess> ChooseFollowerAsync()
    {
        var leader = await servers.ChooseVictimAsync(stop);
        return servers.Running.Last(server => server != leader);
    }

    private async Task PauseEverySecondAsync(ServerProcess victim)
    {
        for (var second = 0; second < options.Seconds; second++)
        {
            await PauseAsync(victim, PauseSeconds);
            await WaitAsync(1 - PauseSeconds);
        }
    }

    private async Task PauseAsync(ServerProcess victim, double seconds)
    {
        victim.Pause();
        await WaitAsync(seconds);
        victim.Resume();
    }

    /// <param name="isNice">
    /// Gives each new process the lowest priority until it is ready. It then takes little CPU time from the others, as on its own machine.
    /// </param>
    private async Task RestartAllAsync(bool isNice)
    {
        foreach (var server in servers.Running.ToList())
        {
            var before = servers.Running.ToList();
            await servers.RestartAsync(server);
            var started = servers.Running.Except(before).Single();
            if (isNice) await SetNicenessAsync(started, 19);
            await servers.WaitUntilHealthyAsync(stop);
            if (isNice) await SetNicenessAsync(started, 0);
        }

        await WaitAsync(SettleSeconds);
    }

    /// <summary>Linux keeps a priority for each thread, and new threads inherit it.</summary>
    private async Task SetNicenessAsync(ServerProcess server, int niceness)
    {
        var threads = new DirectoryInfo($"/proc/{server.Id}/task").GetDirectories().Select(thread => thread.Name);
        string[] arguments = [niceness.ToString(CultureInfo.InvariantCulture), "-p", .. threads];
        using var renice = Process.Start(new ProcessStartInfo("renice", arguments) { RedirectStandardOutput = true })!;
        await renice.StandardOutput.ReadToEndAsync(stop);
    }

    private Task WaitAsync(double seconds) => Task.Run(
        () =>
        {
            stop.WaitHandle.WaitOne(TimeSpan.FromSeconds(seconds));
            stop.ThrowIfCancellationRequested();
        },
        stop);
}
