using System.Globalization;
using System.Text;
using System.Text.Json;
using Spectre.Console;

namespace AkkaKv.Cli;

/// <summary>The actions available to a tour station: print text, run commands, and stop or start nodes.</summary>
internal sealed class Guide
{
    private static readonly int[] Members = [1, 2, 3];
    private static readonly TimeSpan WaitLimit = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(5);

    private readonly Terminal _terminal;
    private readonly IAnsiConsole _console;

    /// <param name="terminal">The user's terminal.</param>
    /// <param name="cluster">The tour's cluster.</param>
    /// <param name="stop">Cancels the tour.</param>
    public Guide(Terminal terminal, TourCluster cluster, CancellationToken stop)
    {
        _terminal = terminal with
        {
            Environment = name => name == ServerSet.EnvironmentVariable ? cluster.Servers : terminal.Environment(name),
        };
        _console = terminal.OutputConsole();
        (Cluster, Stop) = (cluster, stop);
    }

    public TourCluster Cluster { get; }

    public CancellationToken Stop { get; }

    public void Say(string text) => _console.WriteLine("\n" + text);

    /// <summary>Prints a command, runs it, and shows its real output.</summary>
    public async Task RunAsync(params string[] words)
    {
        Show(words);
        await CliApplication.RunAsync(words, _terminal);
    }

    /// <summary>Reads a key and returns its context for a later write.</summary>
    public async Task<string> ReadAsync(string key)
    {
        using var output = new MemoryStream();
        string[] words = ["get", key, "--json"];
        Show(words);
        await CliApplication.RunAsync(words, _terminal with { Output = output, OutputScreen = null });
        var line = Encoding.UTF8.GetString(output.ToArray());
        _terminal.WriteLine(line.TrimEnd());
        using var json = JsonDocument.Parse(line);
        return json.RootElement.GetProperty("context").GetString()!;
    }

    public async Task KillAsync(params int[] numbers)
    {
        foreach (var number in numbers) await Cluster.KillAsync(number);
        Note($"{Names(numbers)} crashed.");
    }

    public async Task StopAsync(int number)
    {
        await Cluster.StopAsync(number);
        Note($"n{number} stopped.");
    }

    public async Task StartAsync(params int[] numbers)
    {
        await Cluster.StartAsync(Stop, numbers);
        Note($"{Names(numbers)} {(numbers.Length == 1 ? "is" : "are")} back up.");
    }

    /// <summary>Partitions a node from the other two while all three keep running.</summary>
    public async Task CutOffAsync(int number)
    {
        int[] others = [.. Members.Where(other => other != number)];
        await LinksAsync(number, $"cut?node={string.Join(',', others.Select(Name))}");
        foreach (var other in others) await LinksAsync(other, $"cut?node={Name(number)}");
        await UntilAsync(number, status => MembersUp(status) == 1);
        foreach (var other in others) await UntilAsync(other, status => MembersUp(status) == others.Length);
        Note($"{Name(number)} is cut off from {Names(others)}. All three nodes are still running.");
    }

    /// <summary>Heals the partition and waits until all hints have been replayed.</summary>
    public async Task ReconnectAsync()
    {
        foreach (var number in Members) await LinksAsync(number, "restore");
        foreach (var number in Members)
        {
            await UntilAsync(
                number, status => MembersUp(status) == 3 && status.GetProperty("hints").GetProperty("targets").GetArrayLength() == 0);
        }
        Note("The network partition has healed.");
    }

    /// <summary>Returns the node numbers of a key's replicas, in preference list order.</summary>
    public async Task<int[]> OwnersAsync(string key)
    {
        var response = await QueryAsync(KvRequest.Explain(Encoding.UTF8.GetBytes(key)), Cluster.Servers);
        var names = response.GetProperty("replicas").EnumerateArray().Select(replica => replica.GetProperty("name").GetString()!);
        return [.. names.Select(name => int.Parse(name[1..], CultureInfo.InvariantCulture))];
    }

    /// <summary>Waits until all of a key's replicas have the same record. A write returns as soon as W of them do.</summary>
    public Task WaitForReplicasAsync(string key) =>
        UntilAsync(KvRequest.Explain(Encoding.UTF8.GetBytes(key)), explained => explained.GetProperty("ownersAgree").GetBoolean());

    /// <summary>Waits until a node detects that one of a key's replicas is unreachable. Until then, requests time out.</summary>
    public async Task WaitForRejectionAsync(int number, string key)
    {
        using var client = Connect(ServerOf(number));
        var probe = KvRequest.Get(Encoding.UTF8.GetBytes(key), "all", context: null);
        await PollAsync(async () =>
            await client.TryEachServerAsync(probe, ProbeTimeout, Stop) is { IsSuccess: false, Error: ("NotEnoughReplicas", _) });
    }

    /// <summary>Waits until the cluster status satisfies a condition.</summary>
    public Task UntilAsync(Func<JsonElement, bool> condition) => UntilAsync(KvRequest.Status(), condition);

    /// <summary>Repeats a request until its response satisfies a condition.</summary>
    public Task UntilAsync(KvRequest request, Func<JsonElement, bool> condition) => UntilAsync(request, Cluster.Servers, condition);

    private Task UntilAsync(int number, Func<JsonElement, bool> condition) => UntilAsync(KvRequest.Status(), ServerOf(number), condition);

    private Task UntilAsync(KvRequest request, string servers, Func<JsonElement, bool> condition) =>
        PollAsync(async () => condition(await QueryAsync(request, servers)));

    private async Task PollAsync(Func<Task<bool>> isDone)
    {
        var began = _terminal.Time.GetTimestamp();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(200), _terminal.Time);
        while (!await isDone())
        {
            if (_terminal.Time.GetElapsedTime(began) > WaitLimit)
            {
                throw new CliException(
                    ExitCode.Failed,
                    $"The tour cluster did not reach the expected state within {Units.Seconds(WaitLimit.TotalSeconds)}.",
                    "This machine may be overloaded. Run the tour again.");
            }

            await timer.WaitForNextTickAsync(Stop);
        }
    }

    private static string Name(int number) => $"n{number}";

    private static string Names(int[] numbers) => string.Join(" and ", numbers.Select(Name));

    private static int MembersUp(JsonElement status) =>
        status.GetProperty("members").EnumerateArray().Count(member => member.GetProperty("state").GetString() == "up");

    private string ServerOf(int number) => Cluster[number].HttpPort.ToString(CultureInfo.InvariantCulture);

    private async Task LinksAsync(int number, string action) =>
        await QueryAsync(new KvRequest { Method = HttpMethod.Post, Target = $"/cluster/links:{action}" }, ServerOf(number));

    private async Task<JsonElement> QueryAsync(KvRequest request, string servers)
    {
        using var client = Connect(servers);
        return AdminQuery.Read<JsonElement>(await client.SendAsync(request, WaitLimit, Stop));
    }

    private KvClient Connect(string servers) =>
        new(new ServerSet(servers.Split(',').Select(ServerAddress.Parse), _terminal.Time), RetryPolicy.Default, _terminal.Time);

    private void Show(string[] words) =>
        _console.MarkupLineInterpolated($"\n[bold]$ akkakv {string.Join(' ', words.Select(CommandText.Quote))}[/]");

    private void Note(string text) => _console.MarkupLineInterpolated($"\n[yellow]{text}[/]");
}
