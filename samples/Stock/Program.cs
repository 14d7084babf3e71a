using AkkaKv;

await using var kv = AkkaKvCluster.Connect(args is [var address] ? address : "http://127.0.0.1:8081");
await kv.PutAsync("counter/stock/tea", 3);
var orders = await Task.WhenAll(Enumerable.Range(1, 5).Select(order => kv.TransactAsync(async tx =>
{
    var stock = await tx.GetValueAsync<int>("counter/stock/tea") ?? 0;
    if (stock == 0) return false;
    tx.Put("counter/stock/tea", stock - 1);
    tx.Put($"counter/reserved/{order}/tea", 1);
    return true;
})));
Console.WriteLine($"Reserved stock for {orders.Count(isReserved => isReserved)} of 5 orders");
