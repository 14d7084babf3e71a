namespace AkkaKv.Cluster.Tests;

/// <summary>Starts the CLI as a child process.</summary>
internal static class AkkaKvProcess
{
    private static string[] Program => ["dotnet", Path.Combine(AppContext.BaseDirectory, "akkakv.dll")];

    public static ChildProcess Start(params IEnumerable<string> arguments) => new([.. Program, .. arguments]);

    /// <summary>Starts the CLI with its own directory for temporary files.</summary>
    public static ChildProcess StartWithTemporaryFolder(string folder, params IEnumerable<string> arguments) =>
        new(["env", $"TMPDIR={folder}", .. Program, .. arguments]);

    /// <summary>Starts another build (<see cref="ReleasedBuild"/>), or this build if the program is null.</summary>
    public static ChildProcess StartBuild(string? program, params IEnumerable<string> arguments) =>
        new([.. Build(program), .. arguments]);

    /// <summary>Like <see cref="StartBuild"/>, in a network namespace (<see cref="NetworkNamespaces"/>).</summary>
    public static ChildProcess StartIn(string networkNamespace, string? program, params IEnumerable<string> arguments) =>
        // ip execs the command, so the process ID stays the same.
        new(["ip", "netns", "exec", networkNamespace, .. Build(program), .. arguments]);

    /// <summary>Starts the CLI on a pseudoterminal. Data written to <see cref="ChildProcess.Input"/> is typed there.</summary>
    public static ChildProcess StartOnTerminal(params IEnumerable<string> arguments) =>
        // Restore the default SIGINT handler, which the test runner may have disabled. Use exec, because Ctrl-C would kill a remaining
        // shell.
        new(["script", "-qec", $"exec env --default-signal=INT {string.Join(' ', Program.Concat(arguments).Select(Quoted))}", "/dev/null"]);

    /// <summary>Starts the CLI with its output piped to a shell command. The last line is "ended with" and the exit code.</summary>
    public static ChildProcess StartInto(string reader, params IEnumerable<string> arguments) =>
        new(["bash", "-c", $"\"$@\" | {reader}; echo \"ended with ${{PIPESTATUS[0]}}\"", "bash", .. Program, .. arguments]);

    /// <summary>Starts a script as cron or systemd would: in a new session without a terminal. <c>"$@"</c> runs the CLI.</summary>
    public static ChildProcess StartInService(string script, params IEnumerable<string> arguments) =>
        new(["setsid", "--wait", "sh", "-c", script, "sh", .. Program, .. arguments]);

    private static string[] Build(string? program) => program is null ? Program : ["dotnet", program];

    private static string Quoted(string word) => $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}
