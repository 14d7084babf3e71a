using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>What happens to the processes under <c>akkakv lock</c> when it gets a signal. Linux only, as is <c>setsid</c>.</summary>
[Soak("tools")]
public sealed class LockSignalTests(LockSignalTests.Nodes nodes) : IClassFixture<LockSignalTests.Nodes>
{
    /// <summary>Finds the process of <c>akkakv lock</c>, the parent of the supervisor.</summary>
    private const string FindAkkaKv = "read -r _ _ _ akkakv _ < /proc/$PPID/stat";

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    private readonly string _key = $"lock/{Guid.NewGuid():N}";

    [ProgramTheory("setsid")]
    [InlineData("TERM", "")]
    [InlineData("USR1", "")]
    [InlineData("KILL", "trap '' TERM;")]
    [InlineData("STOP", "trap '' TERM;")]
    public async Task Daemon_of_the_command_should_be_gone_before_the_next_holder_starts(string signal, string trap)
    {
        var file = nodes.Cluster.PathOf(signal);
        var script = $"{FindAkkaKv}; {trap} (setsid sleep 200 & echo $! > '{file}'); echo ready; kill -{signal} $akkakv; sleep 200";
        await using var first = AkkaKvProcess.Start(Arguments(script, duration: "6s"));
        await first.WaitForLineAsync("ready", Limit);
        await using var kv = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [nodes.Cluster.AddressOf(0).Authority], Timeout = Limit / 2 });
        await using var next = await kv.AcquireAsync(_key, Limit, wait: Limit);
        Assert.False(Directory.Exists($"/proc/{(await File.ReadAllTextAsync(file)).Trim()}"), first.Log);
    }

    [ProgramFact("setsid")]
    public async Task Signals_should_be_forwarded_and_the_terminal_should_stay_usable()
    {
        var script = $"""
            {FindAkkaKv}
            for signal in INT TERM TERM USR2; do
              seen=; trap seen=1 $signal; kill -$signal $akkakv
              until [ "$seen" ]; do sleep .05; done
            done
            echo asking; read -r name; trap 'exit 9' INT; echo "hello $name"; while :; do sleep .05; done
            """;
        await using var run = AkkaKvProcess.StartOnTerminal(Arguments(script, duration: "5m"));
        foreach (var (prompt, typed) in new[] { ("asking", "Ann\n"u8.ToArray()), ("hello Ann", "\u0003"u8.ToArray()) })
        {
            await run.WaitForLineAsync(prompt, Limit);
            await run.Input.WriteAsync(typed);
            await run.Input.FlushAsync();
        }

        Assert.Equal(9, await run.WaitForExitAsync(Limit));
    }

    [ProgramFact("setsid")]
    public async Task End_of_the_command_should_not_signal_the_other_processes_of_a_service()
    {
        const string Service = """
            sleep 200 & paused=$!
            trap 'kill -KILL $paused' EXIT
            state() { cut -d ' ' -f 3 /proc/$paused/stat; }
            kill -STOP $paused
            until [ "$(state)" = T ]; do sleep .05; done
            "$@" && echo "state $(state)"
            """;
        const string UntilSupervisorHasItsOwnGroup = """until [ "$(cut -d ' ' -f 5 /proc/$PPID/stat)" = $PPID ]; do sleep .05; done""";

        await using var service = AkkaKvProcess.StartInService(Service, Arguments(UntilSupervisorHasItsOwnGroup, duration: "5m"));

        Assert.Equal(0, await service.WaitForExitAsync(Limit));
        Assert.Contains("state T", service.Log, StringComparison.Ordinal);
    }

    private string[] Arguments(string script, string duration) =>
        ["lock", _key, .. nodes.Cluster.ServerOptions, "--timeout", "1m", "--for", duration, "--", "sh", "-c", script];

    public sealed class Nodes : IAsyncLifetime
    {
        internal ProcessCluster Cluster { get; private set; } = null!;

        public async Task InitializeAsync() => Cluster = await ProcessCluster.StartAsync("""akkakv.cluster.consistency.strong = ["lock/"]""");

        public async Task DisposeAsync() => await Cluster.DisposeAsync();
    }
}
