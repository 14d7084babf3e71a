using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Benchmarks;

/// <summary>Many writers read one key and write 8 KB with its context, which gives the key up to one sibling per writer.</summary>
internal static class HotKeyLoad
{
    private const int ValueBytes = 8_000;

    /// <summary>Returns the rate of the writes that succeeded.</summary>
    public static async Task<double> RunAsync(AkkaKvServers nodes, int writers, int seconds, bool isHttpOnly)
    {
        await using var client = AkkaKvCluster.Connect(new AkkaKvOptions
        {
            Endpoints = [.. nodes.HttpAddresses.Select(address => address.ToString())],
            DisableDirectConnections = isHttpOnly,
        });
        var key = Encoding.UTF8.GetBytes($"hot/{Guid.NewGuid()}");
        var startedAt = MonotonicClock.Now;
        var written = await Task.WhenAll(Enumerable.Range(0, writers).Select(WriteAsync));
        return written.Sum() / ((MonotonicClock.Now - startedAt) / 1e9);

        async Task<int> WriteAsync(int writer)
        {
            var value = new byte[ValueBytes];
            new Random(writer).NextBytes(value);
            var count = 0;
            while (MonotonicClock.Now - startedAt < seconds * 1e9)
            {
                var read = await client.SendAsync(new Get(key));
                if (read is RequestFailure) continue;
                var context = read is Found found ? found.Context : ((NotFound)read).Context;
                if (await client.SendAsync(new Put(key, value) { Context = context }) is Written) count++;
            }

            return count;
        }
    }
}
