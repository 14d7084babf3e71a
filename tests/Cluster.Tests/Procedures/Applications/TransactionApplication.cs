namespace AkkaKv.Cluster.Tests;

/// <summary>Increments several keys in each transaction, so they must always be equal.</summary>
internal sealed class TransactionApplication : Application
{
    private static readonly string[] Keys = ["ledger/a", "ledger/b", "ledger/c", "ledger/d"];

    public override string Prefix => "ledger/";

    public override async Task<Dictionary<string, long>> ReadAsync()
    {
        var values = await Client.TransactAsync(ReadAllAsync);
        Assert.True(values.Values.Distinct().Count() == 1, $"A transaction is incomplete: {string.Join(", ", values)}");
        return values;
    }

    public override Task WriteAsync() => Client.TransactAsync(async transaction =>
    {
        foreach (var (key, value) in await ReadAllAsync(transaction)) transaction.Put(key, value + 1);
    });

    public override Task ReconcileAsync(IAkkaKvClient client) => client.TransactAsync(async transaction =>
    {
        var lowest = (await ReadAllAsync(transaction)).Values.Min();
        foreach (var key in Keys) transaction.Put(key, lowest);
    });

    private static async Task<Dictionary<string, long>> ReadAllAsync(AkkaKvTransaction transaction)
    {
        var values = new Dictionary<string, long>();
        foreach (var key in Keys) values[key] = await transaction.GetValueAsync<long>(key) ?? 0;
        return values;
    }
}
