using System.CommandLine;
using System.Net;
using System.Text.Json;
using Spectre.Console;

namespace AkkaKv.Cli;

/// <summary>Commands that send one request about the cluster to one node, and show its answer; with --json, unchanged.</summary>
internal static class AdminQuery
{
    /// <summary>Adds the client options and the action to a command.</summary>
    /// <typeparam name="T">The type of the answer.</typeparam>
    /// <param name="command">The command.</param>
    /// <param name="terminal">The streams of the process.</param>
    /// <param name="request">Creates the request from the command line.</param>
    /// <param name="print">Prints the answer for people.</param>
    public static Command Of<T>(Command command, Terminal terminal, Func<ParseResult, KvRequest> request, Action<ParseResult, T, IAnsiConsole> print)
    {
        var client = new ClientOptions(command, TimeSpan.FromSeconds(10), "How long to wait for each server");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var answer = await connection.AskEachOnceAsync(request(parsed), client.TimeoutOf(parsed), cancellationToken);
            if (!answer.IsSuccess)
                throw Refusal(answer);
            var read = Read<T>(answer);
            client.Show(parsed, terminal, answer, console => print(parsed, read, console));
            return (int)ExitCode.Success;
        });
        return command;
    }

    /// <exception cref="CliException">The answer cannot be read.</exception>
    public static T Read<T>(KvResponse answer)
    {
        try
        {
            return JsonSerializer.Deserialize<T>(answer.Body, JsonSerializerOptions.Web) ?? throw new FormatException("the answer is empty");
        }
        catch (Exception fault) when (fault is JsonException or FormatException)
        {
            throw CliException.BadResponse(answer.Server, new FormatException(fault.Message, fault));
        }
    }

    /// <summary>The failure for a refused request; says how to pass an admin token if that is missing or wrong.</summary>
    public static CliException Refusal(KvResponse answer)
    {
        var (error, message) = answer.Error;
        return answer.IsNodeError && answer.Status is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden
            ? new CliException(ExitCode.Failed, message, $"Give the token with --token or {Access.TokenVariable}.", error)
            : answer.ToException();
    }
}
