using System.CommandLine;

namespace AkkaKv.Cli;

/// <summary>The options with which a command waits for partition moves.</summary>
internal sealed class MoveWaitOptions
{
    private readonly Option<bool> _wait = new("--wait")
    {
        Description = "Print the progress until all moves have finished or are canceled. Continues while nodes restart. Exits with 5 if no "
            + $"server responds for {Units.Seconds(MoveWait.OutageLimit.TotalSeconds)}, or if the only server leaves the cluster",
    };

    private readonly Option<TimeSpan?> _timeout = Durations.LongOption(
        "--wait-timeout", "Like --wait, but exit with 1 if the moves take longer than this; they continue [default: no limit]");

    public MoveWaitOptions(Command command)
    {
        command.Add(_wait);
        command.Add(_timeout);
    }

    public bool IsRequested(ParseResult parsed) => parsed.GetValue(_wait) || parsed.GetValue(_timeout) is not null;

    public MoveWait Create(ParseResult parsed, Terminal terminal, ClientOptions client, KvClient connection)
    {
        // The wait reports slow servers itself.
        var request = KvRequest.Moves() with { IsSlow = true };
        return new MoveWait(cancellation => connection.TryEachServerAsync(request, client.TimeoutOf(parsed), cancellation), terminal.Time)
        {
            Timeout = parsed.GetValue(_timeout),
            // With --json, standard error must contain only the error object.
            Report = client.IsJson(parsed) ? null : terminal.Error.WriteLine,
        };
    }
}
