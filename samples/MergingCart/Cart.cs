using AkkaKv;

/// <summary>A shopping cart, stored as a map from items to quantities. The cluster merges concurrent changes.</summary>
public sealed class Cart(IAkkaKvClient kv, string customer)
{
    private readonly string _key = $"carts/{customer}";

    public Task SetQuantityAsync(string item, int quantity) => kv.SetFieldAsync(_key, item, quantity);

    public Task RemoveAsync(string item) => kv.RemoveFieldAsync(_key, item);

    public Task<IReadOnlyDictionary<string, int>> GetItemsAsync() => kv.GetMapAsync<int>(_key);

    /// <summary>Removes the items and returns them. An item that another device adds or changes meanwhile stays in the cart.</summary>
    public async Task<IReadOnlyDictionary<string, int>> CheckOutAsync()
    {
        var entry = await kv.GetEntryAsync<Dictionary<string, int>>(_key);
        var items = entry.Value ?? [];
        if (items.Count > 0)
            await kv.UpdateMapAsync<int>(_key, put: [], remove: items.Keys, new AkkaKvWriteOptions { Context = entry.Context });
        return items;
    }
}
