using System.Globalization;
using AkkaKv.Benchmarks.Etcd;
using AkkaKv.Protocol;
using Google.Protobuf;
using Grpc.Core;

namespace AkkaKv.Benchmarks;

/// <summary>Moves one unit between two accounts, which start at zero. A transfer repeats its conflicts until it commits.</summary>
internal abstract class Bank : ILoadTarget
{
    public const int Lanes = 64;
    public const int HotAccounts = 10;

    private const int AccountsPerLane = 100;

    /// <summary>A row selects an ordered pair of accounts.</summary>
    public int Count => AccountsPerLane * (AccountsPerLane - 1);

    /// <summary>Whether all lanes share a few accounts. Otherwise each has its own.</summary>
    public bool IsContended { get; set; }

    public async ValueTask<string?> OperateAsync(ClusterWorkload workload, int lane, int row, bool isWrite)
    {
        var (first, count) = IsContended ? (0, HotAccounts) : (lane * AccountsPerLane, AccountsPerLane);
        var (from, distance) = (row % count, 1 + (row / count % (count - 1)));
        try
        {
            await TransferAsync(lane, KeyOf(first + from), KeyOf(first + ((from + distance) % count))).ConfigureAwait(false);
            return null;
        }
        catch (Exception e) when (e is AkkaKvException or RpcException)
        {
            return e.GetType().Name;
        }
    }

    /// <summary>The sum of all balances, which must be zero.</summary>
    public async Task<long> TotalAsync()
    {
        var total = 0L;
        foreach (var keys in Enumerable.Range(0, Lanes * AccountsPerLane).Select(KeyOf).Chunk(AccountsPerLane)) total += await SumAsync(keys);
        return total;
    }

    protected static long NumberOf(ReadOnlySpan<byte> text) => text.IsEmpty ? 0 : long.Parse(text, CultureInfo.InvariantCulture);

    protected abstract Task TransferAsync(int lane, string from, string to);

    protected abstract Task<long> SumAsync(string[] keys);

    private static string KeyOf(int account) => $"{TransactionSuite.Prefix}account/{account}";
}

/// <param name="driver">The clients.</param>
/// <param name="readsInClient">True for a callback that reads and writes; false for one request with two additions.</param>
internal sealed class AkkaKvBank(AkkaKvDriver driver, bool readsInClient) : Bank
{
    protected override Task TransferAsync(int lane, string from, string to) => !readsInClient
        ? driver.ClientOf(lane).TransactAsync(new Transact([], [new Add(from, -1), new Add(to, 1)]))
        : driver.ClientOf(lane).TransactAsync(async transaction =>
        {
            var balances = await Task.WhenAll(transaction.GetValueAsync<long>(from), transaction.GetValueAsync<long>(to)).ConfigureAwait(false);
            transaction.Put(from, (balances[0] ?? 0) - 1);
            transaction.Put(to, (balances[1] ?? 0) + 1);
        });

    protected override async Task<long> SumAsync(string[] keys) =>
        (await driver.ClientOf(0).TransactAsync(new Transact([], [.. keys.Select(key => new Get(key))]))).Results.Sum(result => NumberOf(result.Value.Span));
}

/// <summary>One request reads both keys, and a second writes them. After a conflict, the second returns the new values.</summary>
internal sealed class EtcdBank(EtcdDriver driver) : Bank
{
    protected override async Task TransferAsync(int lane, string from, string to)
    {
        RequestOp[] reads = [Read(from), Read(to)];
        var response = await driver.TransactAsync(lane, new TxnRequest { Success = { reads } }).ConfigureAwait(false);
        do
        {
            var write = new TxnRequest { Failure = { reads } };
            for (var i = 0; i < reads.Length; i++)
            {
                var (key, stored) = (reads[i].RequestRange.Key, StoredOf(response.Responses[i]));
                var balance = NumberOf(stored.Value.Span) + (i == 0 ? -1 : 1);
                write.Compare.Add(new Compare { Target = Compare.Types.Target.Mod, Key = key, ModRevision = stored.ModRevision });
                write.Success.Add(new RequestOp { RequestPut = new PutRequest { Key = key, Value = ByteString.CopyFromUtf8($"{balance}") } });
            }

            response = await driver.TransactAsync(lane, write).ConfigureAwait(false);
        }
        while (!response.Succeeded);
    }

    protected override async Task<long> SumAsync(string[] keys) =>
        (await driver.TransactAsync(0, new TxnRequest { Success = { keys.Select(Read) } })).Responses.Sum(read => NumberOf(StoredOf(read).Value.Span));

    private static RequestOp Read(string key) => new() { RequestRange = new RangeRequest { Key = ByteString.CopyFromUtf8(key) } };

    private static KeyValue StoredOf(ResponseOp read) => read.ResponseRange.Kvs.FirstOrDefault() ?? new KeyValue();
}
