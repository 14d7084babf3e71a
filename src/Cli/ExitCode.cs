namespace AkkaKv.Cli;

/// <summary>The exit codes of all commands. Scripts depend on the numbers, so they never change.</summary>
internal enum ExitCode
{
    Success = 0,
    Failed = 1,
    Usage = 2,
    NotFound = 3,
    ConditionFailed = 4,
    Unavailable = 5,
    Siblings = 6,
    Partial = 7,
    CannotExecute = 126,
    CommandNotFound = 127,
    Interrupted = 130,
    OutputClosed = 141,
}

internal static class ExitCodes
{
    public static string Help { get; } =
        "Exit codes:\n" + string.Join('\n', Enum.GetValues<ExitCode>().Select(code => $"  {(int)code,3}  {Meaning(code)}"));

    public static string Meaning(ExitCode code) => code switch
    {
        ExitCode.Success => "success",
        ExitCode.Failed => "failure or partial failure; see standard error",
        ExitCode.Usage => "invalid command line, request or configuration file",
        ExitCode.NotFound => "the key does not exist",
        ExitCode.ConditionFailed => "a condition (--if-*) failed and nothing was written, or the lock is held",
        ExitCode.Unavailable => "no server or too few replicas responded, or the lock was lost; a write may have been applied",
        ExitCode.Siblings => "the key has concurrent versions: write the merged value with their context",
        ExitCode.Partial => "a backup, a restore or the result of list --index is partial, and so may lack keys",
        ExitCode.CannotExecute => "lock: the command cannot be executed",
        ExitCode.CommandNotFound => "lock: the command was not found",
        ExitCode.Interrupted => "interrupted by Ctrl-C, Ctrl-Break, SIGTERM, SIGQUIT or SIGHUP",
        ExitCode.OutputClosed => "the output pipe was closed, for example by `| head`",
        _ => throw new ArgumentOutOfRangeException(nameof(code)),
    };
}
