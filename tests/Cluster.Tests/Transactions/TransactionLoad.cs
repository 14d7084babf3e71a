using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Cluster.Tests;

/// <summary>Transfers between accounts whose balances add up to zero, and appends to lists. Thread-safe.</summary>
internal sealed class TransactionLoad(RemoteRouters routers)
{
    private const int ActiveLists = 6;

    /// <summary>After this many transactions, a new list replaces the oldest, which keeps the values small.</summary>
    private const int CallsPerList = 100;

    private int _lastId;
    private int _commits;

    public static string[] Accounts { get; } = [.. Enumerable.Range(0, 12).Select(number => $"strong/account/{number}")];

    public string[] Lists => [.. Enumerable.Range(0, (_lastId / CallsPerList) + ActiveLists).Select(ListOf)];

    public ConcurrentQueue<AppendCall> History { get; } = [];

    /// <summary>The number of acknowledged writing transactions.</summary>
    public int Commits => Volatile.Read(ref _commits);

    public async Task RunClientAsync(int node, Random random, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await TransferAsync(node, random);
            await AppendAsync(node, random);
            if (random.Next(4) == 0) await TryAuditAsync(node);
        }
    }

    /// <summary>Checks the total. Returns false if the accounts cannot be read.</summary>
    public async Task<bool> TryAuditAsync(int node)
    {
        if (await TryReadAsync(node, Accounts) is not { } read) return false;
        Assert.Equal(0, read.Results.SelectMany(result => NumbersOf(result.Value)).Sum());
        return true;
    }

    /// <summary>Reads all lists while no client runs.</summary>
    public async Task<Dictionary<string, int[]>> ReadListsAsync()
    {
        var lists = new Dictionary<string, int[]>();
        foreach (var keys in Lists.Chunk(100))
        {
            Transacted? read = null;
            await Eventually.HoldsAsync(async () => (read = await TryReadAsync(0, keys)) is not null, "the lists can be read");
            foreach (var (key, result) in keys.Zip(read!.Results)) lists[key] = NumbersOf(result.Value);
        }

        return lists;
    }

    private static string ListOf(int number) => $"strong/list/{number}";

    private static int[] NumbersOf(ReadOnlyMemory<byte> value) =>
        [.. Encoding.UTF8.GetString(value.Span).Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(text => int.Parse(text, CultureInfo.InvariantCulture))];

    private Task<ClientReply> TransferAsync(int node, Random random)
    {
        var (accounts, amount) = (random.GetItems(Accounts, 2), random.Next(1, 100));
        return SendAsync(node, new Transact([], [new Add(accounts[0], -amount), new Add(accounts[1], amount)]));
    }

    /// <summary>Reads up to three lists, and appends to one or two of them on the condition that none has changed.</summary>
    private async Task AppendAsync(int node, Random random)
    {
        var (id, invoked) = (Interlocked.Add(ref _lastId, 2), Stopwatch.GetTimestamp());
        string[] keys = [.. Enumerable.Range(0, 3).Select(_ => ListOf((id / CallsPerList) + random.Next(ActiveLists))).Distinct()];
        if (await TryReadAsync(node, keys) is not { } read) return;
        var (lists, readAt) = (keys.Zip(read.Results).ToDictionary(pair => pair.First, pair => NumbersOf(pair.Second.Value)), Stopwatch.GetTimestamp());
        History.Enqueue(new AppendCall(id - 1, invoked, readAt, lists));

        string[] appends = [.. keys.Take(random.Next(1, 3))];
        var reply = await SendAsync(node, new Transact(
            [.. keys.Zip(read.Results, (key, result) => result.Exists ? TransactionCondition.VersionIs(key, result.Version) : TransactionCondition.DoesNotExist(key))],
            [.. appends.Select(key => new Put(key, string.Join(' ', lists[key].Append(id))))]));
        if (reply is Transacted or RequestTimeout)
            History.Enqueue(new AppendCall(id, readAt, reply is Transacted ? Stopwatch.GetTimestamp() : null, lists, appends));
    }

    private async Task<Transacted?> TryReadAsync(int node, string[] keys) => await SendAsync(node, new Transact([], [.. keys.Select(key => new Get(key))])) as Transacted;

    private async Task<ClientReply> SendAsync(int node, Transact request)
    {
        var id = new WriteIdSource(Guid.NewGuid()).NextStamp();
        var reply = await routers.SendAsync(node, request with { WriteId = id });
        // The outcome stays unknown unless a retry at the next node returns the transaction's result.
        if (reply is RequestTimeout && await routers.SendAsync(node + 1, request with { WriteId = id.AsRetry() }) is (Transacted or ConditionFailed) and var retried)
            reply = retried;
        Assert.False(reply is BadRequest, reply.ToString());
        if (reply is Transacted && !request.IsReadOnly) Interlocked.Increment(ref _commits);
        return reply;
    }
}
