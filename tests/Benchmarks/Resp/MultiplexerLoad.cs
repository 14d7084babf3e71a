using System.Diagnostics;
using System.Globalization;
using System.Net;
using StackExchange.Redis;

namespace AkkaKv.Benchmarks;

/// <summary>The load of a busy .NET application: many callers share one connection, and mostly read a few popular keys.</summary>
internal static class MultiplexerLoad
{
    public const int Callers = 256;

    private const double WriteShare = 0.1;
    private const int TimeoutMilliseconds = 30_000;

    private static readonly byte[] _value = new byte[100];
    private static readonly RowChoice _rows = RowChoice.Skewed(ValkeyBenchmark.Keys);

    /// <summary>Uses the keys that <see cref="ValkeyBenchmark.LoadAsync"/> has written. Returns operations per second.</summary>
    public static async Task<double> RunAsync(int port, int seconds, CancellationToken stop)
    {
        var options = new ConfigurationOptions { EndPoints = { new IPEndPoint(IPAddress.Loopback, port) }, AsyncTimeout = TimeoutMilliseconds };
        await using var multiplexer = await ConnectionMultiplexer.ConnectAsync(options);
        var database = multiplexer.GetDatabase();
        var watch = Stopwatch.StartNew();
        var counts = await Task.WhenAll(Enumerable.Range(0, Callers).Select(CallAsync));
        return counts.Sum() / watch.Elapsed.TotalSeconds;

        async Task<long> CallAsync(int caller)
        {
            var random = new Random(caller);
            var count = 0L;
            for (; watch.Elapsed.TotalSeconds < seconds; count++)
            {
                stop.ThrowIfCancellationRequested();
                var key = string.Create(CultureInfo.InvariantCulture, $"key:{_rows.Next(random):D12}");
                if (random.NextDouble() < WriteShare) await database.StringSetAsync(key, _value);
                else if ((await database.StringGetAsync(key)).IsNull) throw new InvalidOperationException($"The key {key} is missing.");
            }

            return count;
        }
    }
}
