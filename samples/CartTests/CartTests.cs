using AkkaKv;
using AkkaKv.Testing;
using Xunit;

public class CartTests
{
    [Fact]
    public async Task Changes_on_both_sides_of_a_partition_are_merged()
    {
        await using var kv = new InMemoryAkkaKv();
        var laptop = new Cart(kv, "ada");
        await laptop.SetQuantityAsync("plum", 1);

        await using (var other = kv.Partition())    // a second client; disposing it heals the partition
        {
            var phone = new Cart(other, "ada");
            await laptop.SetQuantityAsync("apple", 3);
            await phone.SetQuantityAsync("pear", 2);
            await phone.RemoveAsync("plum");
        }

        Assert.Equal(new Dictionary<string, int> { ["apple"] = 3, ["pear"] = 2 }, await laptop.GetItemsAsync());
    }

    [Fact]
    public async Task Checkout_keeps_an_item_that_was_changed_concurrently()
    {
        await using var kv = new InMemoryAkkaKv();
        var laptop = new Cart(kv, "ada");
        await laptop.SetQuantityAsync("apple", 3);
        await laptop.SetQuantityAsync("pear", 2);

        await using (var other = kv.Partition())
        {
            await new Cart(other, "ada").SetQuantityAsync("pear", 5);
            Assert.Equal(2, (await laptop.CheckOutAsync()).Count);
        }

        Assert.Equal(new Dictionary<string, int> { ["pear"] = 5 }, await laptop.GetItemsAsync());
    }

    [Fact]
    public async Task Outage_is_reported_to_the_caller()
    {
        await using var kv = new InMemoryAkkaKv();
        kv.FailNext();

        await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => new Cart(kv, "ada").SetQuantityAsync("apple", 1));
    }
}
