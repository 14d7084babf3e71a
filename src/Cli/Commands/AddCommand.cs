using System.CommandLine;
using System.Globalization;
using System.Text.Json;

namespace AkkaKv.Cli;

internal static class AddCommand
{
    private const string Description =
        "Add to a strong counter and print the result. A missing key counts as 0. The key must be strong: "
        + "`akkakv cluster rule PREFIX strong`. For a counter on any key, use `akkakv update KEY --add N`.";

    public static Command Create(Terminal terminal)
    {
        var command = new Command("add", Description);
        var key = new KeyArgument(command);
        var by = new Argument<long>("N")
        {
            Description = "Amount to add; can be negative",
            Arity = ArgumentArity.ZeroOrOne,
            DefaultValueFactory = _ => 1,
            CustomParser = result =>
            {
                var text = result.Tokens[0].Value;
                if (!long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number))
                    result.AddError($"N is '{text}'. It must be a 64-bit integer, such as 5 or -5.");
                return number;
            },
        };
        var timeToLive = Durations.LongOption("--ttl", "Time until the counter expires, if this creates it [default: never]");
        command.Add(by);
        command.Add(timeToLive);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(10), "Timeout, including retries");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var request = KvRequest.Add(key.Read(parsed), parsed.GetValue(by), parsed.GetValue(timeToLive));
            var response = await connection.SendAsync(request, client.TimeoutOf(parsed), cancellationToken);
            if (!response.IsSuccess)
                throw response.ToException();
            client.Show(parsed, terminal, response, _ => terminal.WriteLine(SumOf(response)));
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static string SumOf(KvResponse response)
    {
        try
        {
            using var json = JsonDocument.Parse(response.Body);
            var sum = long.Parse(json.RootElement.GetProperty("value").GetString()!, CultureInfo.InvariantCulture);
            return sum.ToString(CultureInfo.InvariantCulture);
        }
        catch (Exception exception) when (exception
            is JsonException or KeyNotFoundException or InvalidOperationException or FormatException or ArgumentNullException)
        {
            throw CliException.BadResponse(response.Server, new FormatException("the counter value is missing or invalid.", exception));
        }
    }
}
