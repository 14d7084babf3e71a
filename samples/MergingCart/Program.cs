using System.Collections.Immutable;
using AkkaKv;

await using var kv = AkkaKvCluster.Connect(args is [var address] ? address : "http://127.0.0.1:8081");
// Neither concurrent update is lost, even if they are made on different sides of a network partition.
await Task.WhenAll(
    kv.UpdateAsync<Cart>("cart/7", cart => (cart ?? new([])).Add("apple")),
    kv.UpdateAsync<Cart>("cart/7", cart => (cart ?? new([])).Add("pear")));
Console.WriteLine(string.Join(", ", (await kv.GetAsync<Cart>("cart/7"))!.Items));

record Cart(ImmutableSortedSet<string> Items) : IMergeable<Cart>
{
    public Cart Add(string item) => new(Items.Add(item));

    // A union suffices because items are only added. It would bring back an item that one version removed.
    public Cart Merge(Cart other) => new(Items.Union(other.Items));
}
