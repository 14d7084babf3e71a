using System.Globalization;

namespace AkkaKv.Benchmarks;

/// <summary>Runs <c>valkey-benchmark</c> against a server on loopback. The program stops at the first error reply.</summary>
internal static class ValkeyBenchmark
{
    public const int Keys = 200_000;

    private const int ValueBytes = 100;
    private const string Program = "valkey-benchmark";

    public static string[] Set => ["SET", "key:__rand_int__", "__data__"];

    public static string[] Get => ["GET", "key:__rand_int__"];

    public static string[] GetTwenty => ["MGET", .. Enumerable.Repeat("key:__rand_int__", 20)];

    /// <summary>Writes a key that does not exist yet: the two random numbers allow 40 billion keys.</summary>
    public static string[] SetNew => ["SET", "new:__rand_int__:__rand_int__", "__data__"];

    /// <summary>A write that is on the disks of the primary and one replica before the connection's next write.</summary>
    public static string[] Durable(string[] write) => [.. write, ";", "WAITAOF", "1", "1", "0"];

    /// <summary>Writes every key once.</summary>
    public static Task LoadAsync(int port, CancellationToken stop) => RepeatAsync(port, Keys, Set, stop);

    /// <summary>Sends a command once for every number below a count.</summary>
    public static Task RepeatAsync(int port, int count, string[] command, CancellationToken stop, int depth = 16, int valueBytes = ValueBytes) =>
        RunAsync(port, ["-c", "16", "-P", Text(depth), "-n", Text(count), "-r", Text(count), "--sequential"], command, stop, valueBytes);

    /// <summary>Sends a command, or a sequence that counts as one operation, with random keys. Returns operations per second.</summary>
    public static Task<double> RunAsync(
        int port, int connections, int seconds, string[] commands, CancellationToken stop, int depth = 1, int keys = Keys, int valueBytes = ValueBytes) =>
        RunAsync(port, ["-c", Text(connections), "-P", Text(depth), "--duration", Text(seconds), "-r", Text(keys)], commands, stop, valueBytes);

    private static async Task<double> RunAsync(int port, string[] options, string[] commands, CancellationToken stop, int valueBytes = ValueBytes)
    {
        var output = await LoadProgram.RunAsync(Program, ["-h", "127.0.0.1", "-p", Text(port), "-d", Text(valueBytes), "--csv", .. options, .. commands], stop);
        if (output.Split('\n') is not [var header, var values]) throw new InvalidOperationException($"{Program} failed: {output}");
        var fields = Fields(header).Zip(Fields(values)).ToDictionary();

        // The program counts each command of a sequence as a request.
        return double.Parse(fields["rps"], CultureInfo.InvariantCulture) / (1 + commands.Count(word => word == ";"));
    }

    private static string[] Fields(string line) => line.Trim('"').Split("\",\"");

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
