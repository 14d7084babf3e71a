using System.CommandLine;
using AkkaKv.Node;
using Spectre.Console;

namespace AkkaKv.Cli;

/// <summary>Builds commands that send one admin request and print the response. With --json, the response is printed unchanged.</summary>
internal static class AdminQuery
{
    /// <summary>Adds the client options and the action to a command.</summary>
    /// <typeparam name="T">The response contract.</typeparam>
    /// <param name="command">The command.</param>
    /// <param name="terminal">The standard streams.</param>
    /// <param name="request">Creates the request from the command line.</param>
    /// <param name="print">Prints the response in human-readable form.</param>
    public static Command Of<T>(
        Command command, Terminal terminal, Func<ParseResult, KvRequest> request, Action<ParseResult, T, IAnsiConsole> print) =>
        Of(command, terminal, TimeSpan.FromSeconds(10), (parsed, _) => Task.FromResult(request(parsed)), print);

    /// <summary>The same, for a command that reads input first or needs another default timeout.</summary>
    public static Command Of<T>(
        Command command,
        Terminal terminal,
        TimeSpan timeout,
        Func<ParseResult, CancellationToken, Task<KvRequest>> request,
        Action<ParseResult, T, IAnsiConsole> print)
    {
        var client = new ClientOptions(command, timeout, "How long to wait for each server");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var message = await request(parsed, cancellationToken);
            var response = await connection.TryEachServerAsync(message, client.TimeoutOf(parsed), cancellationToken);
            if (!response.IsSuccess)
                throw Refusal(response);
            var read = Read<T>(response);
            client.Show(parsed, terminal, response, console => print(parsed, read, console));
            return (int)ExitCode.Success;
        });
        return command;
    }

    /// <exception cref="CliException">The response is malformed.</exception>
    public static T Read<T>(KvResponse response)
    {
        try
        {
            return ApiJson.Deserialize<T>(response.Body);
        }
        catch (FormatException error)
        {
            throw CliException.BadResponse(response.Server, error);
        }
    }

    /// <summary>Creates the exception for a rejected request. If the token is missing or wrong, it explains how to pass one.</summary>
    public static CliException Refusal(KvResponse response)
    {
        var (error, message) = response.Error;
        return response.NeedsToken
            ? new CliException(ExitCode.Failed, message, $"Pass the token with --token-file, --token or {Access.TokenVariable}.", error)
            : response.ToException();
    }
}
