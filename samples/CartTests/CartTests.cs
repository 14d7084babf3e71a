using System.Collections.Immutable;
using AkkaKv;
using AkkaKv.Protocol;
using AkkaKv.Testing;
using Xunit;

public record Cart(ImmutableSortedSet<string> Items) : IMergeable<Cart>
{
    public Cart Merge(Cart other) => new(Items.Union(other.Items));
}

public class CartTests
{
    [Fact]
    public async Task Concurrent_carts_are_merged_after_a_partition()
    {
        await using var kv = new InMemoryAkkaKv();
        await using (var other = kv.Partition())    // a second client, partitioned from the first
            await Task.WhenAll(kv.PutAsync("cart/7", new Cart(["apple"])), other.PutAsync("cart/7", new Cart(["pear"])));
        kv.FailNext(new NotEnoughReplicas(2, 1));   // the partition has healed, leaving two siblings; inject one failure
        await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => kv.GetAsync<Cart>("cart/7"));
        Assert.Equal(["apple", "pear", "plum"], (await kv.UpdateAsync<Cart>("cart/7", cart => new(cart!.Items.Add("plum")))).Items);
    }
}
