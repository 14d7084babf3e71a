using AkkaKv.Testing;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Cli.Tests;

/// <summary>The command that runs while a lock is held.</summary>
public sealed class GuardedCommandTests : IAsyncDisposable
{
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly FakeTimeProvider _time = new();
    private readonly InMemoryAkkaKv _kv;
    private readonly StopSignals _stop = new();
    private readonly StringWriter _said = new();

    public GuardedCommandTests() => _kv = new InMemoryAkkaKv(new AkkaKvOptions { TimeProvider = _time });

    public async ValueTask DisposeAsync()
    {
        await _kv.DisposeAsync();
        await _said.DisposeAsync();
        _stop.Dispose();
    }

    [LinuxFact("bash and signals")]
    public async Task Command_should_have_the_token_and_its_exit_code_should_be_passed_on()
    {
        await using var lease = await _kv.AcquireAsync("lock", Duration);
        Assert.Equal(7, await RunAsync(lease, isKeptRunning: false, "test $AKKAKV_FENCING_TOKEN = 1 && exit 7"));
        var exception = await Assert.ThrowsAsync<CliException>(() => GuardedCommand.RunAsync(["/no/such/program"], lease, isKeptRunning: false, Terminal()));
        Assert.Equal(ExitCode.CommandNotFound, exception.ExitCode);
    }

    [LinuxFact("its environment of raw bytes", "true")]
    public async Task Variable_that_is_not_utf8_should_cause_a_warning()
    {
        await using var lease = await _kv.AcquireAsync("lock", Duration);
        var terminal = Terminal(new Dictionary<string, string> { ["CITY"] = "K\uFFFDln", ["LAND"] = "Österreich" });

        Assert.Equal(0, await GuardedCommand.RunAsync(["true"], lease, isKeptRunning: false, terminal));

        Assert.Contains("CITY is not valid UTF-8", _said.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("LAND", _said.ToString(), StringComparison.Ordinal);
    }

    [ProgramFact("setsid")]
    public async Task Command_should_start_as_it_does_under_env()
    {
        using var folder = new TemporaryFolder();
        await using var lease = await _kv.AcquireAsync("lock", Duration);
        await File.WriteAllTextAsync(folder["script"], "test \"$1\" = 'a b' && test $# = 2 && kill -PIPE $$\n");
        Assert.Equal(ExitCode.CannotExecute, (await ErrorOf(Run(folder["script"]))).ExitCode);
        Assert.Equal(0, await Run("chmod", "+x", folder["script"]));
        // The script has no #! line, and SIGPIPE has its default action.
        Assert.Equal(128 + Posix.SigPipe, await Run(folder["script"], "a b", ""));
        // This file is in the working directory, but not in PATH.
        Assert.Equal(ExitCode.CommandNotFound, (await ErrorOf(Run("akkakv.dll"))).ExitCode);

        Task<int> Run(params string[] words) => GuardedCommand.RunAsync(words, lease, isKeptRunning: false, Terminal());
    }

    [ProgramTheory("setsid")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Orphan_should_not_outlive_the_command_or_the_lease(bool isLost)
    {
        using var folder = new TemporaryFolder();
        await using var lease = await _kv.AcquireAsync("lock", Duration);
        var orphan = $"(setsid sleep 200 & echo $! > '{folder["pid"]}'); touch '{folder["ready"]}'";
        var run = RunAsync(lease, isKeptRunning: false, isLost ? $"trap '' TERM; {orphan}; sleep 200" : orphan).WaitAsync(Limit);
        await Eventually.HoldsAsync(Limit, () => File.Exists(folder["ready"]), "the command runs");
        if (isLost)
        {
            await LoseAsync(lease);
            Assert.Equal("LeaseLost", (await ErrorOf(run)).Error);
        }
        else
        {
            Assert.Equal(0, await run);
        }

        Assert.False(Directory.Exists($"/proc/{(await File.ReadAllTextAsync(folder["pid"])).Trim()}"));
    }

    [LinuxFact("bash and signals")]
    public async Task Command_should_be_terminated_when_the_lock_is_lost()
    {
        await using var lease = await _kv.AcquireAsync("lock", Duration);
        var run = RunAsync(lease, isKeptRunning: false, "trap 'exit 3' TERM; while :; do sleep 0.05; done");
        await LoseAsync(lease);
        Assert.Equal((ExitCode.Unavailable, "LeaseLost"), await ErrorOf(run));
    }

    [LinuxFact("bash and signals")]
    public async Task Command_should_keep_running_without_the_lock_if_requested()
    {
        using var folder = new TemporaryFolder();
        await using var lease = await _kv.AcquireAsync("lock", Duration);
        var run = RunAsync(lease, isKeptRunning: true, $"trap 'exit 3' TERM; touch '{folder["ready"]}'; while :; do sleep 0.05; done");
        await Eventually.HoldsAsync(Limit, () => File.Exists(folder["ready"]), "the command runs");
        await LoseAsync(lease);
        await Eventually.HoldsAsync(Limit, () => _said.ToString().Contains("The lock was lost", StringComparison.Ordinal), "the loss is reported");
        Assert.False(run.IsCompleted);

        // A signal to this process also terminates the command.
        _stop.Request();
        Assert.Equal(3, await run);
    }

    private static async Task<(ExitCode ExitCode, string Error)> ErrorOf(Task<int> run)
    {
        var exception = await Assert.ThrowsAsync<CliException>(() => run);
        return (exception.ExitCode, exception.Error);
    }

    private async Task LoseAsync(AkkaKvLease lease)
    {
        await _kv.DeleteAsync("lock");
        await Eventually.HoldsAsync(Limit, () =>
        {
            _time.Advance(Duration / 3);
            return lease.Lost.IsCancellationRequested;
        }, "the loss is noticed");
    }

    private Task<int> RunAsync(AkkaKvLease lease, bool isKeptRunning, string script) => GuardedCommand.RunAsync(["bash", "-c", script], lease, isKeptRunning, Terminal());

    private Terminal Terminal(Dictionary<string, string>? variables = null) =>
        new() { Input = Stream.Null, Output = Stream.Null, Error = TextWriter.Synchronized(_said), Stop = _stop, Variables = variables ?? [] };
}
