using AkkaKv.Testing;

namespace AkkaKv.Deployment.Tests;

/// <summary>Runs <c>.ci/soak</c> with three scripted parts, and without a build.</summary>
public sealed class SoakScriptTests : IDisposable
{
    private const string Part = """
        echo "$2" >>started
        [ "$2" != "$KILLED" ] || kill -KILL "$PPID"
        [ "$2" != "$FAILING" ] || { echo "4 passed, 1 failed"; exit 1; }
        echo "5 passed, 0 failed"
        """;

    private const string Launcher = """
        dotnet() { :; }
        unshare() { :; }
        git() { [ "$1" != rev-parse ] || echo "$COMMIT"; }
        export -f dotnet unshare git
        exec bash .ci/soak "$@"
        """;

    private readonly Node.Tests.TempDirectory _root = new();

    public SoakScriptTests()
    {
        Node.Tests.TempDirectory.Copy(Path.Combine(Command.Repository, ".ci"), _root[".ci"]);
        File.WriteAllText(_root[".ci/soak-parts"], "one First\ntwo Second\nthree Third\n");
        File.WriteAllText(_root[".ci/soak-part"], Part);
        File.WriteAllText(_root[".ci/install"], "");
        File.WriteAllText(_root[".ci/precompile"], "");
    }

    [LinuxFact("the soak script", "bash")]
    public async Task Interrupted_run_should_resume_and_name_the_commit_of_each_part()
    {
        await SoakAsync([], commit: "aaaa", killed: "two");

        var resumed = await SoakAsync([], commit: "bbbb");

        Assert.Equal((0, "two three"), (resumed.ExitCode, resumed.Started));
        Assert.Matches("\none +passed +aaaa .*\ntwo +passed +bbbb .*\nthree +passed +bbbb ", resumed.Output);
        Assert.EndsWith("\n15 passed, 0 failed\n", resumed.Output, StringComparison.Ordinal);
    }

    [LinuxFact("the soak script", "bash")]
    public async Task Failed_part_should_not_be_retried_or_stop_the_others()
    {
        var run = await SoakAsync([], failing: "one");

        Assert.Equal((1, "one two three"), (run.ExitCode, run.Started));
        Assert.EndsWith("\n14 passed, 1 failed\n", run.Output, StringComparison.Ordinal);
    }

    [LinuxFact("the soak script", "bash")]
    public async Task Failed_part_should_run_first_the_next_time()
    {
        await SoakAsync(["three"], failing: "three");

        Assert.Equal("three one two", (await SoakAsync([])).Started);
    }

    [LinuxFact("the soak script", "bash")]
    public async Task Passed_part_should_run_again_only_on_request_or_at_another_scale()
    {
        await SoakAsync([]);

        Assert.Equal("", (await SoakAsync([])).Started);
        Assert.Equal("two", (await SoakAsync(["two"])).Started);
        Assert.Equal("one two three", (await SoakAsync(["10"])).Started);
        Assert.Equal("one two three", (await SoakAsync(["--restart"])).Started);
    }

    [LinuxFact("the soak script", "bash")]
    public async Task Interrupted_part_should_lose_its_earlier_result()
    {
        await SoakAsync([]);
        await SoakAsync(["two"], killed: "two");

        var status = await SoakAsync(["--status"]);

        Assert.Equal((1, ""), (status.ExitCode, status.Started));
        Assert.Matches("\ntwo +unfinished ", status.Output);
    }

    [LinuxFact("the soak script", "bash")]
    public async Task Unknown_part_should_be_rejected_before_results_are_discarded()
    {
        await SoakAsync([]);

        Assert.Equal(2, (await SoakAsync(["--restart", "four"])).ExitCode);
        Assert.Equal(0, (await SoakAsync(["--status"])).ExitCode);
    }

    public void Dispose() => _root.Dispose();

    private async Task<(int ExitCode, string Started, string Output)> SoakAsync(
        string[] arguments, string commit = "aaaa", string failing = "", string killed = "")
    {
        await File.WriteAllTextAsync(_root["started"], "");
        var start = Command.StartInfo("bash", ["-c", Launcher, "soak", .. arguments], _root.Path);
        start.Environment["COMMIT"] = commit;
        start.Environment["FAILING"] = failing;
        start.Environment["KILLED"] = killed;

        var (exitCode, output, _) = await Command.TryRunAsync(start);
        return (exitCode, string.Join(' ', await File.ReadAllLinesAsync(_root["started"])), output);
    }
}
