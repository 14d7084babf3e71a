namespace AkkaKv.Benchmarks;

/// <summary>One system's servers and client in the suite for field indexes. Requests return the kind of failure, or null.</summary>
internal interface IOrderStore : IAsyncDisposable
{
    ServerGroup Servers { get; }

    /// <summary>The files that are removed from the page cache before cold reads.</summary>
    IEnumerable<string> DataFiles { get; }

    /// <summary>Stores new orders in both groups, by the fastest means.</summary>
    ValueTask<string?> LoadAsync(ArraySegment<Order> orders);

    ValueTask<string?> PutAsync(OrderGroup group, Order order, bool isNew);

    /// <summary>Reads all orders of a customer through the index, and checks their number and their customer.</summary>
    ValueTask<string?> LookUpAsync(int customer, int expectedOrders);

    /// <summary>Reads ten orders in key order.</summary>
    ValueTask<string?> ListAsync(int firstOrder);

    /// <summary>Declares the index, and waits until all servers have built it.</summary>
    Task BuildIndexAsync();

    Task DropIndexAsync();

    /// <summary>The size on disk of all of one server's indexes of fields and keys.</summary>
    Task<double> IndexBytesAsync();

    /// <summary>The servers' cumulative counters by name, if they have any.</summary>
    Task<Dictionary<string, double>> CountersAsync();

    /// <summary>The memory budget of one server; null if it has none.</summary>
    Task<double?> MemoryLimitBytesAsync();
}
