using AkkaKv;

await using var kv = AkkaKvCluster.Connect(args is [var address] ? address : "http://127.0.0.1:8081");
var cart = new Cart(kv, "ada");
await cart.SetQuantityAsync("plum", 1);

// No concurrent change is lost, even if they are made on different sides of a network partition.
await Task.WhenAll(cart.SetQuantityAsync("apple", 3), cart.SetQuantityAsync("pear", 2), cart.RemoveAsync("plum"));

var order = await cart.CheckOutAsync();
Console.WriteLine($"Ordered {string.Join(", ", order.Select(item => $"{item.Value} x {item.Key}"))}.");
Console.WriteLine($"{(await cart.GetItemsAsync()).Count} items remain.");
