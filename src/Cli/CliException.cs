using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>A command failure. The message gives the cause, and <see cref="NextStep"/> tells the user what to do.</summary>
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

    /// <summary>A request of the .NET client has failed.</summary>
    public static CliException Of(AkkaKvException exception) => new(
        exception.IsTransient ? ExitCode.Unavailable : exception.Failure is BadRequest ? ExitCode.Usage : ExitCode.Failed,
        exception.Failure.Message,
        exception.IsTransient ? ConnectionFaults.NextStepAfter(exception) : null,
        exception.Failure.Error);

    /// <summary>One attempt of a write was rejected with the given error, but another may have taken effect.</summary>
    public static CliException UncertainWrite(string rejection) => new(
        ExitCode.Unavailable,
        $"The write may have been applied: one attempt was not confirmed, and another was rejected ({rejection}).",
        "Read the key before you retry.",
        "Timeout");

    /// <summary>A server sent a malformed response.</summary>
    public static CliException BadResponse(Uri server, FormatException exception) => new(
        ExitCode.Failed,
        $"{server.Authority} sent a response that akkakv cannot read: {exception.Message}",
        "Is it an AkkaKv node running a compatible version?",
        "BadAnswer");

    public ExitCode ExitCode { get; }

    public string? NextStep { get; }

    /// <summary>The machine-readable error code. If a server responded, this is its code, such as <c>NotEnoughReplicas</c>.</summary>
    public string Error { get; }

    /// <summary>True if an attempt of a write was not confirmed, and may have taken effect.</summary>
    public bool IsOutcomeUnknown { get; init; }

    /// <summary>The index of a transaction's failed condition; otherwise null.</summary>
    public int? Condition { get; init; }

    /// <summary>The causal context of a read that found no value; otherwise null.</summary>
    public string? Context { get; init; }
}
