namespace AkkaKv.Cli;

/// <summary>A command has failed. The message says what happened, and <see cref="NextStep"/> what the user can do about it.</summary>
internal sealed class CliException : Exception
{
    public CliException(ExitCode exitCode, string message, string? nextStep = null, string error = "Failed")
        : base(message)
    {
        ExitCode = exitCode;
        NextStep = nextStep;
        Error = error;
    }

    public static CliException Usage(string message, string? nextStep = null) => new(ExitCode.Usage, message, nextStep, "Usage");

    /// <summary>A server has sent an answer that no node sends.</summary>
    public static CliException BadResponse(Uri server, FormatException fault) => new(
        ExitCode.Failed,
        $"{server.Authority} sent a response that akkakv cannot read: {fault.Message}",
        "Is it an AkkaKv node of this version?",
        "BadAnswer");

    public ExitCode ExitCode { get; }

    public string? NextStep { get; }

    /// <summary>
    /// The name of the failure, for programs; the server's own name for it, such as <c>NotEnoughReplicas</c>, if a server has answered.
    /// </summary>
    public string Error { get; }
}
