using System.CommandLine;
using System.Globalization;
using System.Text;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary><c>akkakv user limit</c>: sets the rate at which each node serves a user.</summary>
internal static class UserLimitCommand
{
    private const string Off = "off";

    public static Command Create(Terminal terminal, Argument<string> name, TimeSpan timeout)
    {
        var requests = new Option<string?>("--requests") { Description = "Requests per second on each node, or off", HelpName = "N" };
        var bytes = new Option<string?>("--bytes") { Description = "Bytes per second on each node, as in 5MiB, or off", HelpName = "SIZE" };
        var command = new Command("limit", "Limit a user's rate. It applies to open connections too.") { name, requests, bytes };
        return AdminQuery.Of<UsersResponse>(command, terminal, timeout, (parsed, _) => Task.FromResult(Request(parsed)), Print);

        KvRequest Request(ParseResult parsed)
        {
            var rates = Parameter("requests", parsed.GetValue(requests), ParseCount)
                + Parameter("bytes", parsed.GetValue(bytes), ParseSize);
            if (rates.Length == 0) throw CliException.Usage("No limit is given.", "Pass --requests, --bytes or both.");
            var user = KvRequest.PercentEncode(Encoding.UTF8.GetBytes(parsed.GetRequiredValue(name)));
            return new KvRequest { Method = HttpMethod.Post, Target = $"/cluster/users:limit?name={user}{rates}" };
        }

        void Print(ParseResult parsed, UsersResponse response, Spectre.Console.IAnsiConsole _)
        {
            var user = response.Users.Single(user => user.Name == parsed.GetRequiredValue(name));
            terminal.WriteLine(Describe(user) ?? $"{user.Name} has no rate limit.");
            if (response.Mode == Off) terminal.Error.WriteLine("Warning: Limits have no effect while access control is off.");
        }
    }

    /// <summary>Returns null if the user has no limit.</summary>
    public static string? Describe(UserInfo user)
    {
        List<string> rates = [];
        if (user.RequestsPerSecond is { } requests) rates.Add(FormattableString.Invariant($"{requests:N0} requests/s"));
        if (user.BytesPerSecond is { } bytes) rates.Add($"{Units.Bytes(bytes)}/s");
        return rates.Count == 0 ? null : $"{user.Name} is limited to {string.Join(" and ", rates)} on each node.";
    }

    /// <summary>0 is rejected, because it could mean either no limit or no requests.</summary>
    private static string Parameter(string name, string? text, Func<string, long> parse) => text switch
    {
        null => "",
        Off => $"&{name}=0",
        _ when parse(text) is > 0 and var rate => $"&{name}={rate}",
        _ => throw CliException.Usage($"--{name} is '{text}'.", "Pass a positive number, or off to remove the limit."),
    };

    private static long ParseCount(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var count) ? count : 0;

    private static long ParseSize(string text) => Quantity.TryBytes(text, out var bytes) ? bytes : 0;
}
