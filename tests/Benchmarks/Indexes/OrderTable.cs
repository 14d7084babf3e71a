namespace AkkaKv.Benchmarks;

/// <summary>A key prefix, or a MongoDB collection.</summary>
internal enum OrderGroup
{
    Indexed,
    Unindexed,
}

internal readonly record struct Order(int Number, int Customer);

/// <summary>Chooses the orders that are written to one <see cref="OrderGroup"/>, and remembers their customers. Thread-safe.</summary>
/// <param name="rows">The number of orders at full size.</param>
internal sealed class OrderTable(int rows)
{
    public const int OrdersPerCustomer = 10;

    /// <summary>A prime. Its multiples visit all rows before they repeat one, so an overwrite rarely finds its row in a memtable.</summary>
    private const long Stride = 2_654_435_761;

    private readonly Lock _gate = new();
    private readonly int[] _customers = new int[rows];
    private readonly int[] _orderCounts = new int[rows / OrdersPerCustomer];
    private long _overwrites;
    private int _inserts;

    /// <summary>The number of orders that have been loaded.</summary>
    public int Count { get; private set; }

    public int Customers => Count / OrdersPerCustomer;

    public int OrdersOf(int customer) => _orderCounts[customer];

    /// <summary>Returns the orders to load for a larger size. They belong to new customers, whose orders are not adjacent.</summary>
    public Order[] GrowTo(int count)
    {
        var added = new Order[count - Count];
        for (var i = 0; i < added.Length; i++)
        {
            added[i] = new Order(Count + i, Customers + (i % (added.Length / OrdersPerCustomer)));
            _customers[added[i].Number] = added[i].Customer;
            _orderCounts[added[i].Customer]++;
        }

        Count = count;
        return added;
    }

    /// <summary>A new order. Its customer is not one of those that are looked up.</summary>
    public Order NextInsert()
    {
        var number = rows + Interlocked.Increment(ref _inserts);
        return new Order(number, number);
    }

    public Order NextOverwrite(bool changesCustomer)
    {
        lock (_gate)
        {
            var number = (int)(++_overwrites * Stride % Count);
            if (!changesCustomer) return new Order(number, _customers[number]);
            _orderCounts[_customers[number]]--;
            _customers[number] = (_customers[number] + 1) % Customers;
            _orderCounts[_customers[number]]++;
            return new Order(number, _customers[number]);
        }
    }
}
