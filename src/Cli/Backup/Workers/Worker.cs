using System.CommandLine;
using System.Globalization;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>One of the processes that share a backup or a restore. Each has an equal share of the tokens.</summary>
/// <param name="Number">From 1 to <paramref name="Count"/>.</param>
/// <param name="Count">The number of workers.</param>
internal sealed record Worker(int Number, int Count)
{
    public const int Limit = RestoreWorkerBody.Limit;

    public const string MissingError = "WorkerMissing";

    public static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(2);

    public TokenSpan Share => TokenSpan.All.Split(Count)[Number - 1];

    public static Option<string?> Option(string work) => new("--worker")
    {
        Description = $"Be worker I of N processes that share the {work}, such as 2/4. Start all of them with the same options.",
        HelpName = "I/N",
    };

    /// <summary>Returns null if the option is absent, or if there is only one worker.</summary>
    public static Worker? Parse(string? text)
    {
        if (text is null) return null;
        if (Array.ConvertAll(text.Split('/'), NumberOf) is not [> 0 and var number, <= Limit and var count] || number > count)
            throw CliException.Usage($"--worker is '{text}', which is not I/N with 1 <= I <= N <= {Limit}.", "For example, use 2/4.");
        return count == 1 ? null : new Worker(number, count);

        static int NumberOf(string part) => int.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out var value) ? value : 0;
    }

    /// <summary>Names the workers with these numbers, such as "worker 2/4".</summary>
    public string Describe(IReadOnlyList<int> numbers) =>
        $"{(numbers.Count == 1 ? "worker" : "workers")} {string.Join(", ", numbers.Select(number => $"{number}/{Count}"))}";
}
