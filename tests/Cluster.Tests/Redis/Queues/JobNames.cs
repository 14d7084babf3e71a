namespace AkkaKv.Cluster.Tests;

/// <summary>Names such as <c>retried-3</c>. A retried job fails its first attempt, and a delayed job is due after one second.</summary>
internal static class JobNames
{
    public const string Retried = "retried";
    public const string Delayed = "delayed";

    public static string[] Range(int first, int count) =>
        [.. Enumerable.Range(first, count).Select(number => $"{(number % 20) switch { 3 => Retried, 7 => Delayed, _ => "plain" }}-{number}")];
}
